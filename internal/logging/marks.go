package logging

import (
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// This file has the log fields that say how a line appears among the recent warnings of
// `pando status`. The log itself prints none of the marks.
//
// A warning or an error needs no mark to appear there, with its fields. So no such line may have a
// key's value, a password, a token or a query string. Lines with equal messages form one entry,
// even if their fields differ, so a name that tells two events apart belongs in the message.
//
// Lines with the field MarkClients are also told apart by their client. They name it in the fields user
// or certificate, and from, remote or address. An INFO line with MarkKeep and MarkClients is an expiry,
// which has the field key or keys.

// The marks can be combined, and can be given to Logger.With.
var (
	// MarkKeep lists a line of the level INFO.
	MarkKeep = mark("keep")
	// MarkRoutine lists an INFO line that a healthy cluster logs too, such as a start or an election.
	// Plain `pando status` prints no list if it would have only such lines. Unless the line is also
	// marked MarkClients, anybody may read it while the member waits for its first leader.
	MarkRoutine = mark("routine")
	// MarkClients is for a line about clients and keys, and for any line that a stranger can cause.
	// These lines have their own list, so that they cannot push out the lines about members.
	MarkClients = mark("clients")
	// MarkOmit leaves a warning or an error out of the list.
	MarkOmit = mark("omit")
)

func mark(name string) zap.Field { return zap.Field{Key: name, Type: zapcore.SkipType} }

// LimitReached is the last field of a line after which similar lines are dropped. The log prints it,
// and an entry keeps it through any merge.
var LimitReached = zap.String("further lines", "not logged for up to a minute")

// AdviceKey names the field that Advice returns.
const AdviceKey = "advice"

// Advice returns a field that only the log shows. It is for advice that would do harm once the
// trouble is over.
func Advice(text string) zap.Field { return zap.String(AdviceKey, text) }

// SplitAdvice takes a text whose first sentence is a finding, and returns the other sentences as Advice.
func SplitAdvice(text string) (finding string, advice zap.Field) {
	finding, rest, found := strings.Cut(text, ". ")
	if !found {
		return text, zap.Skip()
	}
	return finding, Advice(rest)
}
