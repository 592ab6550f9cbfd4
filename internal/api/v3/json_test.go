package v3

import (
	"io"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// TestJSONSpellings: each spelling means what the plain one does.
func TestJSONSpellings(t *testing.T) {
	for text, plain := range map[string]string{
		`null`:                                   `{}`,
		`{"key":"Y\r\nQ==\n"}`:                   `{"key":"YQ=="}`,
		`{"key":[97]}`:                           `{"key":"YQ=="}`,
		`{"key":"_w=="}`:                         `{"key":"/w=="}`,
		`{"key":"Pz8_"}`:                         `{"key":"Pz8/"}`,
		`{"key":"+\/+\/"}`:                       `{"key":"+/+/"}`,
		`{"key":"Yg==","key":"YQ=="}`:            `{"key":"YQ=="}`,
		`{"key":"Yg==","key":null}`:              `{}`,
		`{"range_end":"Yw==","rangeEnd":"Yg=="}`: `{"rangeEnd":"Yg=="}`,
		`{"rangeEnd":"Yg==","range_end":"Yw=="}`: `{"rangeEnd":"Yg=="}`,
		`{"Key":"a","x":[{"key":"\ud800"}]}`:     `{}`,
		`{"limit":" 1","revision":2.0}`:          `{"limit":1,"revision":2}`,
		`{"limit":"9223372036854775807"}`:        `{"limit":9223372036854775807}`,
		`{"limit":"null","sort_order":2}`:        `{"sort_order":"DESCEND"}`,
		`{"key":"","range_end":[]}`:              `{}`,
		`{"keys_only":true} and more`:            `{"keysOnly":true}`,
	} {
		got, want := new(pb.RangeRequest), new(pb.RangeRequest)
		if err := protojson.Unmarshal([]byte(plain), want); err != nil {
			t.Fatal(err)
		}
		if err := newJSONDecoder(strings.NewReader(text)).Decode(got); err != nil || !proto.Equal(got, want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

// TestJSONRefusals: nothing is guessed, and the error names the field.
func TestJSONRefusals(t *testing.T) {
	for text, want := range map[string]string{
		`{"compare":[{"result":"NOTEQUAL"}]}`:                        `result must be one of "EQUAL", "GREATER", "LESS", "NOT_EQUAL"`,
		`{"compare":[{"result":9}]}`:                                 "result must be one of",
		`{"compare":[{"target":"value"}]}`:                           "target must be one of",
		`{"compare":[{"key":"foo"}]}`:                                "key must be base64",
		`{"compare":[{"key":"my-key_1"}]}`:                           "key must be base64",
		`{"compare":[{"key":[256]}]}`:                                "key must be a string in base64",
		`{"compare":[{"key":[null]}]}`:                               "key must be a string in base64",
		`{"compare":[{"version":1.5}]}`:                              "version must be a whole number",
		`{"compare":[{"version":""}]}`:                               "version must be a whole number",
		`{"compare":[{"version":1,"value":"YQ=="}]}`:                 "version and value exclude each other",
		`{"compare":[null]}`:                                         "compare must not have null",
		`{"compare":{}}`:                                             "compare must be a list",
		`{"compare":[`:                                               "unexpected end",
		`{"compare":[]`:                                              "unexpected end",
		`{"compare":[],}`:                                            "invalid character",
		`{"compare":[]]`:                                             "invalid character",
		`[]`:                                                         "the request must be an object",
		`{"success":[{"request_put":{"prev_kv":"false"}}]}`:          "prev_kv must be true or false",
		strings.Repeat(`{"success":[{"request_txn":`, 10_000) + `{}`: "exceeded max depth",
	} {
		err := newJSONDecoder(strings.NewReader(text)).Decode(new(pb.TxnRequest))
		if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
			t.Errorf("%.60s: %v, want %s", text, err, want)
		}
	}
}

// TestJSONReadsAllRequests: no request has a field of a kind that the decoder does not know.
func TestJSONReadsAllRequests(t *testing.T) {
	seen := map[protoreflect.FullName]bool{}
	var check func(protoreflect.MessageDescriptor)
	check = func(m protoreflect.MessageDescriptor) {
		seen[m.FullName()] = true
		for i := range m.Fields().Len() {
			f := m.Fields().Get(i)
			if f.Message() == nil {
				if _, err := scalar(f, []byte("1")); err != nil && !strings.HasPrefix(err.Error(), "must") {
					t.Errorf("%s %v", f.FullName(), err)
				}
			} else if f.IsMap() {
				t.Errorf("%s is a map", f.FullName())
			} else if !seen[f.Message().FullName()] {
				check(f.Message())
			}
		}
	}
	services := pb.File_rpc_proto.Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			check(services.Get(i).Methods().Get(j).Input())
		}
	}
}

// FuzzJSON: what was read is written and read again as the same request.
func FuzzJSON(f *testing.F) {
	f.Add(`{"compare":[{"key":"YQ==","version":0}],"success":[{"requestTxn":{"failure":[{"request_put":{"key":[1]}}]}}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		first, second := new(pb.TxnRequest), new(pb.TxnRequest)
		if newJSONDecoder(strings.NewReader(text)).Decode(first) != nil {
			return
		}
		again := newJSONDecoder(strings.NewReader(protojson.Format(first)))
		if err := again.Decode(second); err != nil || !proto.Equal(first, second) || again.Decode(second) != io.EOF {
			t.Errorf("%v became %v: %v", first, second, err)
		}
	})
}
