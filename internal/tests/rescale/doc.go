// Package rescale holds the tests that export the state of steps from some tasks, import it into
// another number of tasks, and compare the results with those of a run that was not interrupted.
package rescale
