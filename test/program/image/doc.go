// Package image builds the Dockerfile with podman, and runs the image alone and by docker-compose.yml.
// Only `make test-image` runs it.
package image
