//go:build !race

package suite

// raced tells whether the race detector is on.
const raced = false
