// Package chart installs the Helm chart on a real Kubernetes of one node, which testdata/node.sh starts.
// Only `make test-chart` runs it. Package helm has the checks that need no Kubernetes.
package chart
