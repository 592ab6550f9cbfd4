//go:build long

package image

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	sh "pando/test/harness/containers"
	"pando/test/harness/manual"
	"pando/test/harness/server"
)

const up = "docker-compose up --no-build --detach "

// serveCompose lets docker-compose talk to podman, and gives the services the image.
func serveCompose(t *testing.T, services ...string) {
	const socket = "unix:///run/compose.sock"
	server.LaunchCommand(t, "podman's service", exec.Command("podman", "system", "service", "--time=0", socket))
	t.Setenv("DOCKER_HOST", socket)
	t.Setenv("COMPOSE_PROJECT_NAME", "pando")
	t.Setenv("COMPOSE_COMPATIBILITY", "true")   // later versions name things as version 1 does
	t.Setenv("COMPOSE_INTERACTIVE_NO_CLI", "1") // version 1 would call docker
	for _, name := range services {
		sh.Must(t, "podman tag "+sh.Image+" docker.io/library/pando_"+name)
	}
	sh.Await(t, "docker-compose ps")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(sh.Try("podman logs --names --tail 30 $(podman ps --all --quiet) 2>&1"))
		}
		sh.Must(t, `docker-compose --profile secure down --volumes; test -z "$(podman ps --all --quiet)"`)
	})
}

func TestCompose(t *testing.T) {
	serveCompose(t, "node1", "node2", "node3")
	sh.Must(t, up)
	write(t, "pando_node1_1")
	sh.Await(t, "curl -fsS http://127.0.0.1:32379/v2/keys/a", "kept")

	sh.Must(t, "kill -9 $(podman inspect --format '{{.State.Pid}}' pando_node2_1)")
	holds(t, "pando_node2_1")

	sh.Must(t, "docker-compose down; "+up)
	holds(t, "pando_node3_1")
}

func TestComposeSecure(t *testing.T) {
	serveCompose(t, "first", "second", "third")
	sh.Must(t, up+"first")
	awaitHealthy(t, "pando_first_1")
	sh.Must(t, up+"second")
	sh.Await(t, "podman logs pando_second_1 2>&1", "PANDO_JOIN is empty")
	sh.Await(t, "podman rm --force --ignore pando_second_1") // it restarts without a pause
	sh.Must(t, "PANDO_JOIN=$(docker-compose exec -T first pando token) "+up+"second third")
	write(t, "pando_second_1")
	holds(t, "pando_third_1")

	pem := t.TempDir() + "/app.pem"
	sh.Await(t, "docker-compose exec -T first pando cert app --out - --allow /app/ >"+pem)
	curl := "curl -fsS --cacert " + pem + " --cert " + pem + " -XPUT -d value=1 https://localhost:2379/v2/keys"
	sh.Must(t, curl+"/app/x", `"set"`)
	sh.Fails(t, curl+"/a", "401")

	sh.Must(t, "docker-compose --profile secure down; "+up+"first second third")
	holds(t, "pando_third_1")
}

// The recipe runs with docker-compose 1, which has no --wait. The volume of third is lost.
func TestComposeRecovers(t *testing.T) {
	serveCompose(t, "first", "second", "third")
	sh.Must(t, up+"first")
	awaitHealthy(t, "pando_first_1")
	sh.Must(t, "PANDO_JOIN=$(docker-compose exec -T first pando token) "+up+"second third")
	write(t, "pando_second_1")
	holds(t, "pando_third_1")
	sh.Must(t, "podman rm --force pando_third_1 && podman volume rm pando_third")

	recipe := strings.NewReplacer("docker compose up --detach", up, "docker compose", "docker-compose", "--rm", "--rm -T",
		"--wait second", "second && until docker-compose exec -T second pando health; do sleep 1; done")
	sh.Must(t, recipe.Replace(manual.Block(t, "compose-recover")))
	holds(t, "pando_first_1")
	holds(t, "pando_third_1")
	sh.Await(t, "docker-compose exec -T third pando status", "3 of 3 members")
}

func TestComposeRecoversWithEtcdsFlags(t *testing.T) {
	serveCompose(t, "node1", "node2", "node3")
	sh.Must(t, up)
	write(t, "pando_node1_1")
	sh.Must(t, "docker-compose stop && docker-compose run --rm -T node1 recover --data-dir /data && "+up+"node1")
	holds(t, "pando_node1_1")
	for _, name := range []string{"node2", "node3"} {
		sh.Must(t, fmt.Sprintf("docker-compose exec -T node1 pando member add %s http://%[1]s:2380 && "+
			"docker-compose run --rm -T %[1]s rejoin http://node1:2380 --data-dir /data && %s %[1]s", name, up))
		holds(t, "pando_"+name+"_1")
	}
	sh.Await(t, "docker-compose exec -T node3 pando status", "3 of 3 members")
}
