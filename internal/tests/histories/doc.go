// Package histories checks that tables heal themselves. A history is a seeded sequence of what happens to a job that
// keeps views of one PostgreSQL database in another: writes, migrations on both sides, bad rows, deploys, stops, lost
// slots and a promotion. Whenever the rows are valid again, each target must come to equal PostgreSQL's own query.
// No start gets an option that says what to do with the state.
//
// The check runs a sample, and at night 200 histories. By hand:
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/histories -seeds 200 -timeout 1h
//	ASKBACK_SYSTEM=1 go test ./internal/tests/histories -first 47 -seeds 1 -v
//
// A seed repeats the events, but not their timing.
package histories
