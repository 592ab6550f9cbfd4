//go:build long

package kubernetes

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

const configFile = "/etc/kubernetes/kubeadm.yaml"

// The further names in the certificates make up for the one interface that the nodes share: each
// has another loopback address, and a connection comes from the address that it goes to.
const initConfig = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %[2]s}
nodeRegistration: {name: %[1]s, criSocket: "unix:///none"}
patches: {directory: /etc/kubernetes/patches}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: %[3]s
controlPlaneEndpoint: "%[2]s:6443"
encryptionAlgorithm: ECDSA-P256
etcd:
  local:
    serverCertSANs: [127.0.0.2, 127.0.0.3]
    peerCertSANs: [10.0.0.1, 10.0.0.2, 10.0.0.3]
`

const joinConfig = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
controlPlane: {localAPIEndpoint: {advertiseAddress: %[2]s}}
nodeRegistration: {name: %[1]s, criSocket: "unix:///none"}
patches: {directory: /etc/kubernetes/patches}
discovery: {file: {kubeConfigPath: /etc/kubernetes/admin.conf}}
`

// kubeadm starts a command, such as "init phase certs all", on the node.
func (n *node) kubeadm(command string) *server.Server {
	n.t.Helper()
	args := append(strings.Fields(command), "--rootfs", n.root)
	return server.LaunchCommand(n.t, "kubeadm "+command, exec.Command("kubeadm", args...))
}

// phases runs phases of "init" or "join" with the node's configuration.
func (n *node) phases(command string, phases ...string) {
	n.t.Helper()
	for _, phase := range phases {
		must.Succeed(n.t, n.kubeadm(command+" phase "+phase+" --config "+configFile).Wait(patience))
	}
}

// prepareInit writes what `kubeadm init` writes before the kubelet starts.
func (n *node) prepareInit() {
	n.t.Helper()
	n.write(configFile, fmt.Appendf(nil, initConfig, n.name, n.address, version(n.t)))
	n.phases("init", "certs all", "kubeconfig admin", "kubeconfig super-admin",
		"etcd local", "control-plane apiserver")
}

// prepareJoin copies the authorities from the first node, and makes this one's certificates.
func (n *node) prepareJoin(first *node) {
	n.t.Helper()
	for _, name := range strings.Fields(`admin.conf pki/sa.key pki/sa.pub pki/ca.crt pki/ca.key
		pki/front-proxy-ca.crt pki/front-proxy-ca.key pki/etcd/ca.crt pki/etcd/ca.key`) {
		n.write("/etc/kubernetes/"+name, first.read("/etc/kubernetes/"+name))
	}
	n.write(configFile, fmt.Appendf(nil, joinConfig, n.name, n.address))
	n.phases("join", "control-plane-prepare certs", "control-plane-prepare control-plane")
	// A kubelet would ask for this file. `kubeadm reset` reads the node's name in it.
	kubeadm := n.kubeadm(fmt.Sprintf("init phase kubeconfig kubelet --kubernetes-version %s --node-name %s "+
		"--apiserver-advertise-address %s", version(n.t), n.name, first.address))
	must.Succeed(n.t, kubeadm.Wait(patience))
}

// version is that of kubeadm, which would otherwise ask the internet for the latest.
func version(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("kubeadm", "version", "-o", "short").Output()
	must.Succeed(t, err)
	return strings.TrimSpace(string(out))
}
