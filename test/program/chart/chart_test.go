//go:build long

package chart

import (
	"fmt"
	"net/http"
	"testing"

	sh "pando/test/harness/containers"

	"pando/test/harness/manual"
)

func TestPlainClusterHeals(t *testing.T) {
	r := install(t, 3, false)
	sh.Await(t, `kubectl get endpointslices -l kubernetes.io/service-name=pando -o 'jsonpath={..port} {..ready}'`, "2379 true true true")
	sh.Await(t, `kubectl get pdb pando -o 'jsonpath={.status.disruptionsAllowed} of {.status.expectedPods}'`, "1 of 3")
	r.losePodsAndVolumes()

	sh.Must(t, upgrade+"--set settings.ui=off; kubectl rollout status statefulset pando")
	members := r.awaitWhole(3)
	sh.Fails(t, "curl -fsS "+r.url(0, 2379)+"/ui/", "404")
	sh.Must(t, "helm uninstall pando; kubectl delete pods --all; helm install --wait"+chart)
	r.keepsMembers(members)
}

func TestSecureClusterHeals(t *testing.T) {
	r := install(t, 3, true)
	const curl = "curl -fsS --cacert ca.pem "
	sh.Fails(t, curl+r.url(0, 2379)+"/version")
	sh.Fails(t, curl+r.url(0, 2380)+"/version --cert app.crt --key app.key")
	sh.Must(t, curl+r.url(0, 2380)+"/version --cert pando.pem --key pando-key.pem")
	sh.Await(t, "kubectl exec pando-1 -- pando set /greeting hello; kubectl exec pando-1 -- pando health")
	sh.Await(t, manual.Block(t, "helm-backup"))

	sh.Must(t, `openssl x509 -in pando.pem -key pando-key.pem -x509toreq -copy_extensions copy |
			openssl x509 -req -copy_extensions copy -subj /CN=renewed -CA ca.pem -CAkey ca-key.pem -out renewed.pem
		kubectl patch secret pando-tls --patch "data: {tls.crt: $(base64 -w0 renewed.pem)}"
		kubectl annotate pod pando-0 renewed=yes`) // or the kubelet takes a minute to look
	sh.Await(t, curl+r.url(0, 2379)+"/version --cert app.crt --key app.key -v 2>&1", "CN=renewed")
	r.losePodsAndVolumes()
}

func (r *release) losePodsAndVolumes() {
	members := r.awaitWhole(3)
	for _, pods := range []string{"pando-0", "pando-1", "pando-2", "pando-{0..2}"} {
		r.lose("pod " + pods)
		r.keepsMembers(members)
	}
	for pod := range 3 {
		r.lose(fmt.Sprintf("pvc/data-pando-%[1]d pod/pando-%[1]d", pod))
		r.awaitWhole(3)
		sh.Await(r.t, fmt.Sprint("kubectl logs pando-", pod), "repaired this member")
		sh.Must(r.t, "kubectl get pods -o 'jsonpath={..restartCount}'", "0 0 0")
	}
	r.lose("pvc/data-pando-0 pod/pando-{0..2}") // the empty one may find nobody at first
	r.awaitWhole(3)
	v2, v3 := r.acknowledged()
	r.t.Logf("%d writes of v2 and %d of v3 were acknowledged", len(v2), len(v3))
}

// lose deletes pods and claims, and waits until their UIDs are gone. kubectl's own wait can hang if the
// StatefulSet creates an object of the same name at once.
func (r *release) lose(objects string) {
	r.t.Helper()
	const uids = " --no-headers -o custom-columns=:metadata.uid"
	sh.Must(r.t, "kubectl get "+objects+uids+" >lost-uids && kubectl delete --wait=false "+objects)
	sh.Await(r.t, "kubectl get pods,pvc"+uids+" >uids && ! grep -Ff lost-uids uids")
}

func (r *release) keepsMembers(before string) {
	r.t.Helper()
	if now := r.awaitWhole(3); now != before {
		r.t.Fatalf("the members were\n%s\nand are\n%s", before, now)
	}
}

func TestReplicasChangeByThePrintedCommands(t *testing.T) {
	r := install(t, 1, false)
	sh.Fails(t, upgrade+"--set tls.secretName=other", "install another release")
	sh.Fails(t, upgrade+"--set dataDir=/data/other", "the data is in /data/pando")
	sh.Fails(t, "helm template"+chart+"| kubectl apply --dry-run=server -f -", "are forbidden")
	sh.Fails(t, "helm template --dry-run=server"+chart, "member add pando-2")
	for _, replicas := range []int{3, 5, 3, 1} {
		followAdvice(t, fmt.Sprint(upgrade, "--set replicas=", replicas))
		r.awaitWhole(replicas)
	}
	sh.Fails(t, "helm rollback pando", "are forbidden")
	r.awaitWhole(1)
}

func TestScalingAddsNoMember(t *testing.T) {
	r := install(t, 1, false)
	sh.Must(t, "kubectl scale statefulset pando --replicas 2")
	sh.Await(t, "kubectl get pod pando-1 -o 'jsonpath=status {..exitCode}'", "status 1")
	r.awaitWhole(1)
}

func TestRestoreAfterMostVolumesAreLost(t *testing.T) {
	r := install(t, 3, false)
	r.stopWriting()
	r.holdsAll(0)
	sh.Must(t, "kubectl delete pvc/data-pando-{1,2} pod/pando-{0..2}")
	for pod := range 3 {
		sh.Await(t, "curl -fsS -m 3 "+r.url(pod, 2381)+"/livez")
	}
	for pod := range 3 {
		if answer, err := r.send(pod, http.MethodPut, "/v2/keys/a?value=1", ""); err == nil {
			t.Fatalf("pando-%d takes a write: %s", pod, answer)
		}
		sh.Fails(t, "curl -fsS "+r.url(pod, 2381)+"/readyz", "503")
	}
	sh.Await(t, manual.Block(t, "helm-backup"))
	sh.Must(t, manual.Block(t, "helm-restore-file"))
	for pod := range 3 {
		r.holdsAll(pod)
	}
	sh.Must(t, "kubectl delete pvc/data-pando-0 pod/pando-0")
	sh.Await(t, "kubectl logs pando-0", "repaired this member")
	r.holdsAll(0)
}
