// Package verdicts tests that `pando migrate check` and `pando migrate status` say "go on" only when the
// guide's next step works, and that they otherwise name the member that is in the way.
//
// cases_test.go has the one table. CI runs it against stub members. A release also runs it against real
// etcds, and there takes the next step under writes after each "go on". The other files have cases that
// only stubs run.
package verdicts
