package parse

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

const everySyntax = `{"ops": [{"method":"PUT","key":"a\tb\ud83d\ude00","value":-10.5e+1,"dir":false},` + "\n" +
	`{"method":"GET","key":"\\\"\u00e9","prevExist":true}]} `

// agreeOnSyntax demands that Txn calls a body "not JSON" exactly if encoding/json does.
func agreeOnSyntax(t *testing.T, body string) {
	_, err := Txn(body, 8, time.Unix(0, 0))
	valid := json.Valid([]byte(strings.TrimPrefix(body, "\uFEFF")))
	if utf8.ValidString(body) && strings.Contains(fmt.Sprint(err), notJSON) == valid {
		t.Errorf("%q: %v", body, err)
	}
}

func TestTxnWithOneWrongByte(t *testing.T) {
	if _, err := Txn(everySyntax, 8, time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	for i := range everySyntax {
		before, after := everySyntax[:i], everySyntax[i+1:]
		agreeOnSyntax(t, before)
		agreeOnSyntax(t, before+after)
		for c := range rune(utf8.RuneSelf) {
			agreeOnSyntax(t, before+string(c)+after)
			agreeOnSyntax(t, before+string(c)+everySyntax[i:])
		}
	}
}

func FuzzTxnSyntax(f *testing.F) {
	f.Add(everySyntax)
	f.Fuzz(agreeOnSyntax)
}
