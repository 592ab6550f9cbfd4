package discovery

import "testing"

// A member cannot register twice, so one odd response of a gateway must not end its wait.
func TestRegisteredMemberOutlastsAGateway(t *testing.T) {
	const own = `{"key":"/r/t/1","value":"n=http://n:1","createdIndex":10}`
	const created = `201 10 {"action":"create","node":` + own + `}`
	const alone = `200 10 {"action":"get","node":{"key":"/r/t","nodes":[` + own + `]}}`
	const full = `200 11 {"action":"get","node":{"key":"/r/t","nodes":[` + own +
		`,{"key":"/r/t/2","value":"b=http://b:1","createdIndex":11}]}}`
	for name, answers := range map[string][]string{
		"429":                         {created, created, size2, alone, "429 0 Too Many Requests"},
		"404":                         {created, created, size2, alone, "404 0 not found"},
		"a web page":                  {created, created, size2, alone, "200 0 <html>"},
		"a web page for registration": {"200 0 <html>", size2, full},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, service := serve(t, append(append([]string{size2, dir(9)}, answers...), size2, full)...)
			got, err := service.Join(t.Context(), 1, "n", []string{"http://n:1"})
			if err != nil || names(got) != "b n" {
				t.Errorf("got %v, %v; want the members b and n", got, err)
			}
		})
	}
}

// Without the directory's index, a watch would replay the registration of a member that has been removed.
func TestDirectoryWithoutAnIndexIsReadAgain(t *testing.T) {
	t.Parallel()
	s, service := serve(t, size2, dir(0, "4:a:a"), size2, dir(0, "4:a:a", "5:b:b"))
	got, err := service.Members(t.Context())
	if err != nil || names(got) != "a b" {
		t.Errorf("got %v, %v after %q; want the members a and b without a watch", got, err, s.seen)
	}
}
