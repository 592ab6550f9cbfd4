package clientcmd_test

import (
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestPasswordFiles(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4", "--enable-v3"}})
	const littleEndian = "\xff\xfes\x00\xe9\x00z\x00\r\x00\n\x00" // as PowerShell writes it
	for _, api := range []string{"--v3=false ", "--v3 "} {
		add := exec.Command(server.Build(t), clitest.At(s.Endpoint, api+"user add root")...)
		add.Stdin = strings.NewReader(littleEndian)
		if said, err := add.CombinedOutput(); err != nil {
			t.Fatalf("%suser add: %v: %s", api, err, said)
		}
	}
	clitest.Run(t, s, "auth enable", "-u root:séz --v3 auth enable")
	for _, api := range []string{"--v3=false ", "--v3 "} {
		for _, c := range []struct{ file, hint string }{
			{"séz\n", ""},
			{"\ufeffséz\r\n", ""},
			{littleEndian, ""},
			{"\xfe\xff\x00s\x00\xe9\x00z", ""},
			{"", ", and is empty\n"},
			{"séz \n", ", and ends with white space\n"},
			{"séz\nséz\n", ", and has several lines\n"},
			{"s\xe9z\n", ", and is not in UTF-8\n"},
			{"sézame\n", "\n"},
		} {
			file := clitest.Saved(t, c.file)
			_, said, err := clitest.Try(t, s.Endpoint, api+"-u root --password-file "+file+" user list")
			want := "note: the password comes from the file " + file + c.hint
			if c.hint == "" && err != nil {
				t.Errorf("the file %q does not log in: %v", c.file, err)
			}
			if c.hint != "" && (!strings.HasSuffix(said, want) || strings.Contains(said, "séz")) {
				t.Errorf("%swith the file %q prints %q, want %q and no password", api, c.file, said, want)
			}
		}
	}
	clitest.Says(t, 1, clitest.At(s.Endpoint, "-u root --password-file /dev/zero user list"), "the limit is 1 MiB")
}
