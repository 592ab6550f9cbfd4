// Package chart installs the Helm chart on a real Kubernetes of one node, which testdata/node.sh starts.
// Only `make test-chart` runs it. Package helm has the checks that need no Kubernetes.
//
// The tests delete pods, delete the volumes one at a time, and check that no acknowledged write is
// lost. They also resize and restore the cluster, and follow the manual's move from Bitnami's chart.
// testdata/bitnami stands in for that chart, with the etcd in PATH.
package chart
