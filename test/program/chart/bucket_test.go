//go:build long

package chart

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	sh "pando/test/harness/containers"
	"pando/test/harness/manual"
	"pando/test/harness/server"
)

// serveBucket runs an S3 server at the node's address, where pods reach it, and writes the file
// "credentials". It returns the URL for backups.
func serveBucket(t *testing.T) string {
	const address = "10.244.0.1:9000" // in the sandbox's own network
	sh.Must(t, `mkdir -p s3/backups
		printf '[default]\naws_access_key_id = testid\naws_secret_access_key = testsecret\n' >credentials`)
	rclone := exec.Command("rclone", "serve", "s3", "--config=", "--addr="+address,
		"--auth-key=testid,testsecret", "s3")
	server.LaunchCommand(t, "the S3 server", rclone)
	sh.Await(t, "curl -sS http://"+address)
	return "s3://backups/pando?every=1s&endpoint=http://" + address
}

// awaitUpload waits until the bucket has every write that was acknowledged so far.
func (r *release) awaitUpload() {
	r.t.Helper()
	sh.Await(r.t, fmt.Sprintf(`curl -fsS {%s,%s,%s}/metrics |
		awk '$1 == "pando_offsite_last_success_timestamp_seconds" && $2 > %d { print "uploaded" }'`,
		r.url(0, 2381), r.url(1, 2381), r.url(2, 2381), time.Now().Unix()+1), "uploaded")
}

func TestRestoreFromABucketAfterAllVolumesAreLost(t *testing.T) {
	r := install(t, 3, false)
	bucket := strings.NewReplacer("s3://BUCKET/PREFIX", serveBucket(t))
	sh.Must(t, bucket.Replace(manual.Block(t, "helm-bucket")))
	r.awaitWhole(3)
	r.stopWriting()
	r.awaitUpload()
	sh.Must(t, bucket.Replace(manual.Block(t, "helm-inspect")))

	sh.Must(t, "kubectl delete pvc/data-pando-{0..2} pod/pando-{0..2}")
	sh.Await(t, "kubectl logs -l app.kubernetes.io/name=pando", "--restore") // no empty cluster starts
	// The manual recommends this setting, which must not prevent the restore.
	sh.Must(t, upgrade+"--set settings.initial-cluster-state=existing")
	sh.Must(t, manual.Block(t, "helm-restore-bucket"))
	for pod := range 3 {
		r.holdsAll(pod)
	}

	sh.Await(t, "kubectl exec pando-0 -- pando set /greeting hello")
	r.awaitUpload()
	sh.Must(t, "kubectl delete pvc/data-pando-0 pod/pando-0")
	sh.Await(t, "kubectl logs pando-0", "repaired this member")
	r.holdsAll(0)
}
