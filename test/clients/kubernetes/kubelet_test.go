//go:build long

package kubernetes

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"

	"go.yaml.in/yaml/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

const manifests = "/etc/kubernetes/manifests/"

// pod is what the test reads of a static pod.
type pod struct {
	Spec struct {
		Containers []container
		Volumes    []struct {
			Name     string
			HostPath struct{ Path string } `yaml:"hostPath"`
		}
	}
}

type container struct {
	Command []string
	Mounts  []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Ports []struct {
		Number int `yaml:"containerPort"`
	}
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct {
	Get struct{ Path string } `yaml:"httpGet"`
}

func (n *node) pod(name string) (p pod) {
	n.t.Helper()
	must.Succeed(n.t, yaml.Unmarshal(n.read(manifests+name+".yaml"), &p))
	return p
}

// command is that of a static pod, with the node's own paths and loopback address.
func (n *node) command(name string) []string {
	spec := n.pod(name).Spec
	var words []string
	for _, word := range spec.Containers[0].Command {
		flag, value, isFlag := strings.Cut(word, "=")
		if isFlag {
			flag += "="
		} else {
			flag, value = "", word
		}
		value = strings.ReplaceAll(value, "127.0.0.1", n.loopback)
		for _, mount := range spec.Containers[0].Mounts {
			for _, volume := range spec.Volumes {
				if rest, ok := strings.CutPrefix(value, mount.Path); ok && volume.Name == mount.Name {
					value = n.path(volume.HostPath.Path + rest)
				}
			}
		}
		words = append(words, flag+value)
	}
	return words
}

// startEtcd starts the pod "etcd", and does not wait for it.
func (n *node) startEtcd() {
	command := n.command("etcd")
	if command[0] != n.path("/usr/bin/pando") {
		n.t.Fatalf("the pod runs %s", command[0])
	}
	n.etcd = server.Launch(n.t, server.Options{
		Binary: command[0], Own: command[1:], Dir: n.path("/var/lib/etcd"),
	})
}

// metricsURL is where the pod "etcd" serves its probes and metrics.
func (n *node) metricsURL() string {
	return fmt.Sprintf("http://%s:%d", n.loopback, n.etcdContainer().Ports[0].Number)
}

// probeEtcd returns nil if a probe of the pod "etcd" is answered with a status.
func (n *node) probeEtcd(p probe, status int) error {
	got, _, err := server.Fetch(http.DefaultClient, http.MethodGet, n.metricsURL()+p.Get.Path, "")
	if err == nil && got != status {
		err = fmt.Errorf("%s on %s: status %d", p.Get.Path, n.name, got)
	}
	return err
}

func (n *node) etcdContainer() container { return n.pod("etcd").Spec.Containers[0] }

// awaitEtcd waits until all probes of the pod "etcd" pass.
func (n *node) awaitEtcd() {
	n.t.Helper()
	c := n.etcdContainer()
	for _, p := range []probe{c.Startup, c.Liveness, c.Readiness} {
		await(n.t, "a probe passes", func() error { return n.probeEtcd(p, http.StatusOK) })
	}
}

// startAPIServer starts the pod "kube-apiserver", and waits until it is ready. On a busy machine an
// API server gives up when its own start takes too long, and a kubelet starts it again.
func (n *node) startAPIServer() *api {
	n.t.Helper()
	command := n.command("kube-apiserver")
	a := newAPI(n)
	await(n.t, "the API server is ready", func() error {
		if a.process == nil || !a.process.Running() {
			a.process = server.LaunchCommand(n.t, "the API server", exec.Command(command[0], command[1:]...))
		}
		return a.ready()
	})
	return a
}

// register reports the node and its static pods to the API server, where kubeadm looks for them.
func (n *node) register(a *api) {
	n.t.Helper()
	must.Succeed(n.t, a.do("POST", "/api/v1/nodes", map[string]any{"metadata": map[string]any{
		"name": n.name, "annotations": map[string]string{"kubeadm.alpha.kubernetes.io/cri-socket": "unix:///none"},
	}}, nil))
	n.mirror(a, "etcd")
	n.mirror(a, "kube-apiserver")
}

func (n *node) mirror(a *api, pod string) {
	n.t.Helper()
	var mirror struct {
		Metadata map[string]any `json:"metadata"`
		Spec     map[string]any `json:"spec"`
	}
	must.Succeed(n.t, yaml.Unmarshal(n.read(manifests+pod+".yaml"), &mirror))
	mirror.Metadata["name"], mirror.Spec["nodeName"] = pod+"-"+n.name, n.name
	mirror.Metadata["annotations"].(map[string]any)["kubernetes.io/config.mirror"] = n.name
	must.Succeed(n.t, a.do("POST", "/api/v1/namespaces/kube-system/pods", mirror, nil))
}
