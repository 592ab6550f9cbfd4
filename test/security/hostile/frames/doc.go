// Package frames sends random sequences of HTTP/2 frames to Pando as a process. The sequences have
// repeated and missing ends of streams, resets, closed windows, and cuts in the middle of a frame.
// They call gRPC and the JSON routes, with and without TLS, at a member and through a proxy.
//
// Five laws have to hold: the process lives, another client is served, the budget for clients is
// released, a stop is clean, and a connection whose client does not read holds little memory
// outside the budget.
//
// PANDO_TEST_SEED selects the frames. PANDO_TEST_FRAMES_TIME, such as 20m, repeats the test with the
// following seeds for so long.
package frames
