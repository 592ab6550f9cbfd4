// Package image builds the Dockerfile with podman, and runs the image alone and by docker-compose.yml.
// Only `make test-image` runs it.
//
// The tests cover clients inside the container, etcd's environment variables, a memory limit of 64 MiB,
// and changed addresses. They also follow the manual's move from etcd. The etcd in PATH stands in for
// etcd's and Bitnami's images.
//
// Two tests publish a release: the image and the chart to a registry on loopback, and the files to a mock of GitHub.
package image
