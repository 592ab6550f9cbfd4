// Package tour shows Pando's main job on three real members. It is the cluster test of `make test`.
package tour
