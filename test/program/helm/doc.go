// Package helm checks the chart with `helm lint` and `helm template`. Package chart runs it.
package helm
