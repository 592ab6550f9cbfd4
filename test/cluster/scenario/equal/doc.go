// Package consistency tests, with real processes, that members whose data differs are found, and that no
// others are. The tests have the build tag long.
package consistency
