package clitest

// ReadOnly are the commands that change nothing and run no program.
var ReadOnly = []string{
	"get", "ls", "watch", "tree", "du", "diff", "inspect", "dump-log", "completion", "cluster-health", "status",
	"history", "top", "migrate check", "migrate status", "member list", "user list", "user get", "role list",
	"role get", "auth status", "auth who", "auth export",
}
