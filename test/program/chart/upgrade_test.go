//go:build long

package chart

import (
	"regexp"
	"strings"
	"testing"

	"pando/config"
	sh "pando/test/harness/containers"
	"pando/test/harness/manual"
	"pando/test/harness/server"
)

const podIDs = "kubectl get pods -o 'jsonpath={.items[*].metadata.uid}'"

// followAdvice runs the commands that a refused upgrade prints.
func followAdvice(t *testing.T, change string) {
	t.Helper()
	for line := range strings.Lines(sh.Fails(t, change, "do this in order")) {
		switch {
		case strings.HasPrefix(line, "  kubectl"):
			sh.Await(t, line)
		case strings.Contains(line, "repeat this upgrade"):
			if strings.Contains(line, "when all pods are ready") {
				sh.Await(t, "kubectl wait --for condition=Ready pod/pando-{0..2}")
			}
			sh.Must(t, change+" "+regexp.MustCompile(`--set [\w.=]+`).FindString(line))
		}
	}
}

// tolerate lets a stranded pod run again.
const tolerate = "--set 'tolerations[0].operator=Exists' "

// strand deletes a pod, whose successor finds no node.
func strand(t *testing.T, pod string) {
	t.Helper()
	t.Cleanup(func() { sh.Must(t, "kubectl uncordon node") })
	sh.Must(t, "kubectl cordon node; kubectl delete pod "+pod)
	sh.Await(t, "kubectl get pod "+pod, "Pending")
}

func TestUpgradeKeepsTheQuorum(t *testing.T) {
	r := install(t, 3, false)
	members := r.awaitWhole(3)

	// A pod is down, but it is the first that the next upgrade replaces.
	sh.Must(t, upgrade+"--set image.tag=mistyped,image.pullPolicy=Never")
	sh.Await(t, "kubectl get pod pando-2", "ErrImageNeverPull")
	sh.Must(t, upgrade+"--wait")
	r.keepsMembers(members)

	strand(t, "pando-0")
	pods := sh.Must(t, podIDs)
	sh.Must(t, upgrade+"--set service.annotations.restarts=nothing")
	const fix = upgrade + tolerate
	refusal := sh.Fails(t, fix, "restarts pando-2 without waiting for pando-0")
	overrule := " --dry-run=server " + regexp.MustCompile(`--set allowQuorumLoss=\S+`).FindString(refusal)
	sh.Must(t, fix+overrule)
	sh.Fails(t, fix+overrule+" --set settings.ui=off", "would cost the quorum")

	sh.Must(t, fix+"--set updateStrategy.type=OnDelete")
	const roll = upgrade + "--set updateStrategy.type=RollingUpdate --wait"
	sh.Fails(t, roll, "would cost the quorum")
	sh.Must(t, podIDs, pods)
	sh.Must(t, "kubectl delete pod pando-0")
	r.keepsMembers(members)
	sh.Must(t, roll)
	r.keepsMembers(members)
}

func TestFiveReplicasUpgradeWithoutOne(t *testing.T) {
	install(t, 5, false)
	const change = upgrade + "--set settings.ui=off --dry-run=server"
	strand(t, "pando-0")
	sh.Must(t, change)
	strand(t, "pando-3")
	sh.Fails(t, change, "restarts pando-4 without waiting for pando-0 and pando-3")
}

func TestUpgradeFromTheLastRelease(t *testing.T) {
	last := server.Releases[len(server.Releases)-1]
	version, commit := last.Version, last.Commit
	binary, old := server.Release(t, version), t.TempDir()
	sh.Must(t, "git --git-dir .git archive "+commit+":packaging/helm/pando | tar -xC "+old)
	useNode(t)
	importImage(t, "localhost/pando:"+version, map[string]string{"pando": binary, "etcdctl": binary}, `ENTRYPOINT ["pando"]`)
	sh.Must(t, "ctr --namespace k8s.io images tag --force localhost/pando:{test,"+config.Version+"}")
	r := installChart(t, " pando "+old+" --set image.repository=localhost/pando ", 3, false)
	members := r.awaitWhole(3)

	const next = "helm upgrade pando packaging/helm/pando "
	sh.Must(t, next+"--dry-run=server --set image.repository=localhost/pando")
	sh.Fails(t, next+"--reuse-values --set fullnameOverride=other", "set fullnameOverride=pando")
	sh.Must(t, next+"--dry-run=server --reuse-values")
	strand(t, "pando-0")
	followAdvice(t, next+tolerate+"--reuse-values --set serviceAccount.create=true,networkPolicy.enabled=true")
	sh.Must(t, "kubectl rollout status statefulset pando")
	r.keepsMembers(members)
	sh.Must(t, "kubectl exec pando-1 -- pando --version", config.Version)
}

func TestVolumesGrowByThePrintedCommands(t *testing.T) {
	useNode(t)
	// OpenShift would assign IDs like these.
	const ids = "--set=podSecurityContext.{runAsUser=1000660000,fsGroup=1000660000,runAsGroup=0} "
	r := installChart(t, chart+ids+"--set persistence.size=1.5Gi ", 3, false)
	pods := sh.Must(t, podIDs)
	sh.Must(t, upgrade) // Kubernetes spells the size 1536Mi
	sh.Fails(t, upgrade+"--set persistence.size=1.5G", "cannot shrink")
	sh.Fails(t, upgrade+"--set persistence.storageClass=fast", "change their class")
	sh.Fails(t, upgrade+"--set persistence.size=4Gi,replicas=5", "one at a time")

	const sizes = "kubectl get pvc -o 'jsonpath={..spec.resources.requests.storage}'"
	followAdvice(t, upgrade+"--set persistence.size=4Gi --wait")
	sh.Must(t, sizes, "4Gi 4Gi 4Gi")
	r.awaitWhole(3)
	sh.Must(t, podIDs, pods)

	sh.Must(t, "kubectl delete statefulset pando --cascade=orphan")
	sh.Must(t, upgrade+"--set persistence.size=6Gi")
	sh.Must(t, manual.Block(t, "helm-replace"))
	r.awaitWhole(3)
	sh.Must(t, sizes, "4Gi 6Gi 4Gi")
}
