package parse

import (
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pando/httpapi/internal/wire"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/seeds/property"
)

func TestBodiesOfCLibraries(t *testing.T) {
	for _, body := range []string{
		"value=a;ttl=30", "value=a;prevExist=true", "value=a;prevValue=b;ttl=5", "value=;ttl=5",
		"value=a;prevValue=b=c;prevIndex=7;prevExist=false;ttl=5", "value=a%3Bb+c;ttl=5",
		"value=YQ==;ttl=5", "value=YWI=;ttl=5", "value=http://h/?a=b;ttl=5", `value={"a":"b=c"};ttl=5`,
		"ttl=30;prevExists=true;refresh=true", "dir=true;ttl=5", "ttl=5;prevExist=false",
	} {
		got, err := Command("PUT", "/k", "", &Form{pairs: body}, testTime)
		want, _ := Command("PUT", "/k", strings.ReplaceAll(body, ";", "&"), &Form{}, testTime)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", body, got, err, want)
		}
		if _, err := Command("PUT", "/k", body, &Form{}, testTime); err == nil {
			t.Errorf("%s is accepted as a query", body)
		}
	}
}

func TestOtherSemicolonsAreRefused(t *testing.T) {
	for _, body := range []string{
		"value=a;", "value=a;b", "value=a;ttl=", "value=a;ttl=5s", "value=a;prevExist=1", "value=a;prevValue",
		"value=a;prevIndex=x", "value=a;dir=true", "value=a;value=b", "value=a&b;ttl=5", "value=%zz;ttl=5",
		"value=role=leader;ttl=9", "value=Data Source=db;ttl=9", "host=db;ttl=9", "ttl=9;value=a", "value;ttl=9",
		"ttl=9;prevValue=a", "ttl=9;prevIndex=1", "dir=1;ttl=9", "value=a" + strings.Repeat(";ttl=1", 5),
	} {
		c, err := Command("PUT", "/k", "", &Form{pairs: body}, testTime)
		if err == nil || err.Code != store.CodeInvalidForm {
			t.Errorf("%s: got %+v, %v", body, c, err)
		}
	}
}

func TestSemicolonsSeparateNoConditionOfADelete(t *testing.T) {
	f := NewForm(&wire.Allowance{Limit: 1 << 20}, budget.New(budget.Options{}))
	defer f.Release()
	r := httptest.NewRequest("DELETE", "/v2/keys/k", strings.NewReader("value=a;prevValue=b"))
	if err := f.Read(httptest.NewRecorder(), r, 100); err == nil {
		t.Error("the body is accepted")
	}
}

// The strict reading is that of add, which FuzzParse compares with net/url. A body is read in
// another way only if the strict reading refuses it, and the body has one of the two shapes.
func TestSemicolonsChangeNoOtherBody(t *testing.T) {
	const withValue = `value=[^;&]*(;(prevValue=[^;&]*|(ttl|prevIndex)=\d+|prevExist=(true|false))){1,4}`
	const option = `(ttl=\d+|(dir|refresh|prevExists?)=(true|false))`
	shapes := regexp.MustCompile(`^(` + withValue + `|` + option + `(;` + option + `){1,4})$`)
	setting := regexp.MustCompile(`^value=[\w .-]+=+[^=;]`)
	const pair = `(` + option + `|(value|prevValue|prevIndex|ttl|host)=?(a|7|=|/|%|%3B|true){0,3})`
	bodies := rapid.StringMatching(`(value=[a=/]{0,4}|` + pair + `)((;` + pair + `){1,5}|([;&]` + pair + `){0,3})`)
	property.Check(t, func(t *rapid.T) {
		for _, body := range rapid.SliceOfN(bodies, 20, 20).Draw(t, "bodies") {
			var got, want params
			err, wantErr := got.addBody(body), want.add(body)
			hasShape := shapes.MatchString(body) && !setting.MatchString(body)
			if wantErr != nil && hasShape {
				wantErr = want.add(strings.ReplaceAll(body, ";", "&"))
			}
			if got != want || err != wantErr {
				t.Fatalf("%s: got %v, %v; want %v, %v", body, got, err, want, wantErr)
			}
		}
	})
}
