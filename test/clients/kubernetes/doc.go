// Package kubernetes runs a real control plane on Pando. kubeadm writes the certificates and the
// static pods, with the patch of docs/reference/kubernetes.md, and adds and removes members. The test takes
// the kubelet's part: it starts what the pods say and asks their probes.
//
// The nodes are directories that kubeadm takes as its root, and addresses on the loopback interface
// of a network namespace. kubeadm and kube-apiserver come from PATH, or from where
// test/harness/install/kubernetes.sh has put them.
//
// The control plane goes through joins, a killed leader and a restore. kubeadm's version check and an
// API server also have to accept Pando as an external etcd cluster.
package kubernetes
