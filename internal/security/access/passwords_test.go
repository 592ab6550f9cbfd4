package access_test

import (
	"encoding/json"
	"errors"
	"testing"

	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"

	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
)

// These maps say which users each API has, and whether they are roots. All users of an API have the
// API's name as their password.
var (
	rootsV2 = map[string]bool{"root": true, "root2": true, "user2": false, "user": false, "root2user3": true, "user2root3": false}
	rootsV3 = map[string]bool{"root": true, "root3": true, "user3": false, "user": false, "root2user3": false, "user2root3": true}
	names   = []string{"root", "root2", "root3", "user", "user2", "user3", "root2user3", "user2root3", "nobody"}
)

// countingUsers stands for the users of v3, and counts the runs of bcrypt.
type countingUsers struct{ checks int }

func (*countingUsers) Enabled() bool           { return true }
func (*countingUsers) Revision() uint64        { return 1 }
func (*countingUsers) IsRoot(name string) bool { return rootsV3[name] }

func (*countingUsers) Exists(name string) bool {
	_, exists := rootsV3[name]
	return exists
}

func (u *countingUsers) HasPassword(name, password string) bool {
	u.checks++
	return u.Exists(name) && password == "v3"
}

func guardWithUsers(t *testing.T) (*access.Guard, *store.View, *countingUsers) {
	hash, err := bcrypt.GenerateFromPassword([]byte("v2"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	s, index := store.New(store.Options{}), uint64(0)
	for name, isRoot := range rootsV2 {
		user := auth.User{User: name, Password: string(hash)}
		if isRoot {
			user.Roles = []string{auth.RootName}
		}
		record, _ := json.Marshal(user)
		index++
		s.Apply(index, 1, store.Command{Method: store.MethodPut, Path: "/2/users/" + name, Val: string(record)})
	}
	s.Publish(index, 1)
	v2, v3 := auth.NewService(nil, zap.NewNop()), new(countingUsers)
	v2.Cheapen()
	return access.New(access.Options{Member: replayed{s}, V2: v2, V3: v3}), s.View(), v3
}

// A name that skipped a check would be refused sooner than the other names.
func TestAWrongPasswordCostsTheSameForEveryName(t *testing.T) {
	g, v, v3 := guardWithUsers(t)
	for _, name := range names {
		var checks [5]int
		for i, need := range []access.Need{access.RootV2, access.RootV3, access.EitherRoot, access.RootV3, access.EitherRoot} {
			v3.checks = 0
			err := g.Allow(t.Context(), v, need, auth.Credentials{User: name, Password: "wrong"}, auth.Want{})
			if !errors.Is(err, auth.ErrWrongPassword) {
				t.Errorf("%s, attempt %d: %v", name, i, err)
			}
			checks[i] = v3.checks
		}
		if checks != [5]int{0, 1, 1, 0, 0} {
			t.Errorf("%s: the attempts took %v checks of v3", name, checks)
		}
	}
}

func TestARootNeedsThePasswordOfTheAPIThatHasItsRole(t *testing.T) {
	g, v, _ := guardWithUsers(t)
	for _, name := range names {
		for _, password := range []string{"v2", "v2", "v3", "v3", "v2"} { // repetitions are answered from memory
			asV2, asV3 := password == "v2" && rootsV2[name], password == "v3" && rootsV3[name]
			for need, want := range map[access.Need]bool{access.RootV2: asV2, access.RootV3: asV3, access.EitherRoot: asV2 || asV3} {
				err := g.Allow(t.Context(), v, need, auth.Credentials{User: name, Password: password}, auth.Want{})
				if (err == nil) != want {
					t.Errorf("%s with the password of %s, for need %v: %v", name, password, need, err)
				}
			}
		}
	}
	err := g.Allow(t.Context(), v, access.EitherRoot, auth.Credentials{User: "user2", Password: "v2"}, auth.Want{})
	if g.WasGuess("user2", err) {
		t.Error("the right password of an ordinary user counts as a guess")
	}
}
