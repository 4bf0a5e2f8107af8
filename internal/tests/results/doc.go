// Package results tests that typed programs get the right results: with values of all kinds, expiry, timers, idle
// sources, calendars and lookups. It has no code but its tests. They share one package because linking a test program
// takes seconds. Further subjects have a prefix in their files' names:
//
//   - csv: format.CSV as sources and sinks use it.
//   - fields: one table of Go types through all formats and PostgreSQL. Each keeps a field exactly, or rejects it by
//     its name. Only of unexported data that it cannot reach may it just warn.
//   - decimals: package decimal against PostgreSQL, and its values in the keys and the state of jobs.
//   - shapes: package shape against the values that package state stores.
//   - rescale: state is exported from some tasks and imported into another number of tasks. The results equal those
//     of a run that was not interrupted.
//   - views: one job keeps the SQL views of a shop (testdata/views) with package table. Each must equal PostgreSQL's
//     own answer, digit for digit, while the shop trades and tasks are killed.
//   - differential: see below.
//
// # Random pipelines
//
// TestPipelines runs random typed pipelines with kills, and compares their results with those of plain sequential
// loops. A seed draws the sources, one to four stages, and a schedule of sends, idle periods, checkpoints, kills and
// restarts. A failure prints all three.
//
//	go test ./internal/tests/results -run TestPipelines                           the seeds that CI runs
//	go test ./internal/tests/results -run TestPipelines -seeds 20000 -first 1000  others
//	go test ./internal/tests/results -run TestPipelines -seed 4711 -v             one, with its description
//
// Most schedules make no value late, so the right result follows from the values alone. The others send late values on
// purpose, and check that each value is in its results or on the stream Late.
//
// The same pipelines run on disk, with a cache that an internal setting makes evict all the time.
//
// TestSequences draws other pipelines, whose steps are not commutative and have any numbers of tasks, policies and
// fusion (differential_legs_test.go). It compares the sequence of each key, and takes the same flags.
//
// To test a new step, add its stage to differential_stages_test.go, its loops to differential_oracle_test.go, and its
// name to the list features.
package results
