package parse

import (
	"strings"
	"testing"
	"time"
)

func TestTxnTakesAnySpellingOfAWholeNumber(t *testing.T) {
	for _, sixty := range strings.Fields(`60 60.0 60.000 6e1 6E+1 0.6e2 600e-1 0.06E3 "60" "60.0" "060"`) {
		op := `{"method":"PUT","key":"k","value":N,"ttl":N,"prevIndex":N}`
		b, err := Txn(`{"ops":[`+strings.ReplaceAll(op, "N", sixty)+`]}`, 1, testTime)
		if err != nil {
			t.Fatalf("%s: %v", sixty, err)
		}
		got, end := b.Ops[0], testTime.Add(time.Minute).UnixNano()
		if got.PrevIndex != 60 || got.Expiration != end || got.Val != strings.Trim(sixty, `"`) {
			t.Errorf("%s: %+v", sixty, got)
		}
	}
	for text, want := range map[string]uint64{"9007199254740993.0": 1<<53 + 1, "-0.0": 0, "0e99": 0} {
		if got, ok := wholeNumber(text); !ok || got != want {
			t.Errorf("%s: %d, %v", text, got, ok)
		}
	}
}

func TestTxnRefusalsGiveTheTrueReason(t *testing.T) {
	const put = `"method":"PUT","key":"k",`
	for fields, want := range map[string]string{
		put + `"ttl":1.5`:               "whole number",
		put + `"ttl":-1`:                "whole number from 0",
		put + `"ttl":1e10`:              "whole number from 0 to",
		put + `"ttl":1e-999999999`:      "whole number",
		put + `"prevIndex":1e999999999`: "whole number",
		put + `"prevIndex":0.0`:         "cannot be 0",
		put + `"ttl":"soon"`:            "not a number",
		put + `"PrevExist":null`:        `field "PrevExist"`,
		`"Method":"PUT","Key":"k"`:      `field "Method"`,
	} {
		_, err := Txn(`{"ops":[{`+fields+`}]}`, 1, testTime)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}
