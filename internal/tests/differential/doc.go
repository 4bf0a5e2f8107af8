// Package differential runs random typed pipelines with kills, and compares their results with those of plain
// sequential loops. It uses the public API alone, and has no code but its tests.
//
// A seed draws the sources, one to four stages, and a schedule of sends, idle periods, checkpoints, kills and restarts.
// A failure prints all three.
//
//	go test ./internal/tests/differential                           the seeds that CI runs
//	go test ./internal/tests/differential -seeds 20000 -first 1000  others
//	go test ./internal/tests/differential -seed 4711 -v             one, with its description
//
// Most schedules make no value late, so the right result follows from the values alone. The others send late values on
// purpose, and check that each value is in its results or on the stream Late.
//
// The same pipelines run on disk, with a cache that an internal setting makes evict all the time.
//
// TestSequences draws other pipelines, whose steps are not commutative and have any numbers of tasks, policies and
// fusion (legs_test.go). It compares the sequence of each key, and takes the same flags.
//
// To test a new step, add its stage to stages_test.go, its loops to oracle_test.go, and its name to the list features.
package differential
