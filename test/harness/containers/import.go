package containers

import (
	"strings"
	"testing"
)

// Import makes an image from this machine's programs and their libraries, without a registry. programs
// maps each name in /usr/local/bin to a path, or to a name in PATH. changes are lines of a Dockerfile.
func Import(t testing.TB, image string, programs map[string]string, changes ...string) {
	t.Helper()
	inRoot := "cd " + t.TempDir() + "; "
	Must(t, inRoot+"chmod 755 .; mkdir -p usr/local/bin var/lib/etcd")
	for name, source := range programs {
		Must(t, inRoot+"program=$(type -P "+source+"); install $program usr/local/bin/"+name+`
			for library in $(ldd $program | grep -o '/\S*'); do cp --parents $library .; done`)
	}
	lines := append([]string{"ENV PATH=/usr/local/bin"}, changes...)
	Must(t, inRoot+"tar -c . | podman import --quiet --change '"+strings.Join(lines, "' --change '")+"' - "+image)
}
