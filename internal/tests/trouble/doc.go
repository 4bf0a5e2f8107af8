// Package trouble tests, through the public API, that a job keeps its state when it is changed,
// killed, overloaded or has failed. Each test runs several programs on one directory. The package
// has no code but its tests.
package trouble
