// Package statuslaw checks that a slip in a command line does no silent harm. It takes a correct line
// for each command that writes, and adds, empties, drops or repeats one word, or spoils the source. The
// command must then fail without a change, or use every word and remove no more than it may without
// --force. A word counts as used if it appears in a request, in the output or in a change.
//
// The commands come from the table of commands, and their flags from their help, so a new command is
// covered by itself. The commands about this machine need a self-managed member, and have a test of
// their own.
//
// One seed makes two of the five slips in each command. PANDO_TEST_STATUS_TIME, a Go duration, goes on
// with the following seeds.
package statuslaw
