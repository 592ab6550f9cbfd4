package treecmd

import (
	"fmt"
	"iter"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/v3file"
)

// printChanges returns whether there were any.
func printChanges(con *console.Console, changes iter.Seq2[change, error]) (found bool, err error) {
	for ch, err := range changes {
		if err != nil {
			return found, err
		}
		if found = true; ch.implied {
			continue
		}
		if err := con.Show(ch.report(), func() { printChange(con, ch) }); err != nil {
			return found, err
		}
	}
	return found, nil
}

func printChange(con *console.Console, ch change) {
	fmt.Fprintf(con.Out, "%c %s", ch.sign, con.FormatKey(ch.Key))
	if ch.Dir {
		fmt.Fprint(con.Out, "/")
	} else if ch.sign != '-' {
		fmt.Fprintf(con.Out, "\t%s", con.FormatValue(ch.Value))
	}
	fmt.Fprintln(con.Out)
	if old := ch.oldKey(); old != nil && con.Format == console.Extended {
		fmt.Fprintf(con.Out, "  was\t%s\n", con.FormatValue(old.Value))
	}
}

// oldKey returns the key whose value the change overwrites or removes, or nil.
func (ch change) oldKey() *client.Node {
	old := ch.was
	if ch.sign == '-' {
		old = ch.Node
	}
	if old == nil || old.Dir {
		return nil
	}
	return old
}

// changeReport is a change in JSON.
type changeReport struct {
	Action      string  `json:"action"`
	Key         string  `json:"key,omitempty"`
	Key64       []byte  `json:"key64,omitempty"`
	Dir         bool    `json:"dir,omitempty"`
	Value       *string `json:"value,omitempty"`
	Value64     []byte  `json:"value64,omitempty"`
	PrevValue   *string `json:"prevValue,omitempty"`
	PrevValue64 []byte  `json:"prevValue64,omitempty"`
	Error       string  `json:"error,omitempty"`
}

var changeActions = map[byte]string{'+': "create", '~': "change", '-': "remove"}

func (ch change) report() changeReport {
	n := v3file.Encodable(ch.Node)
	r := changeReport{Action: changeActions[ch.sign], Key: n.Key, Key64: n.Key64, Dir: n.Dir}
	if ch.sign != '-' && !ch.Dir {
		r.Value, r.Value64 = textOrBytes(ch.Value)
	}
	if old := ch.oldKey(); old != nil {
		r.PrevValue, r.PrevValue64 = textOrBytes(old.Value)
	}
	return r
}

// textOrBytes returns a value as text if JSON can hold it, and otherwise as bytes.
func textOrBytes(value string) (*string, []byte) {
	if utf8.ValidString(value) {
		return &value, nil
	}
	return nil, []byte(value)
}
