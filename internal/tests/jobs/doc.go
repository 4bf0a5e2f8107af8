// Package jobs tests whole jobs while they are changed, killed, damaged and observed. It has no code but its tests.
// They share one package because linking a test program takes seconds. A file's prefix names its subject:
//
//   - trouble: a job keeps its state when it is changed, killed, overloaded or has failed.
//   - guests: jobs inside a service, with their logs, metrics, pages and stops.
//   - served: the reads of a service that runs a job in its own process.
//   - look: inspecting the state of local runs and their savepoints.
//   - display: what the web UI shows of real programs.
//   - pod: a job driven as Kubernetes drives a pod, with the flags of the chart askback-job and nothing else.
//   - jobchart: that chart against a real kube-apiserver, with the job of internal/compat/deploy.
//   - backup: a job whose backups are in S3 loses its directory, its process and its store.
//   - lake: a job from Kafka to Parquet on S3.
//   - damage, histories and life: see below.
//
// # Damage
//
// Each seed damages one file of a stopped or killed job. The next start must resume exactly, or reject the directory
// with a remedy that works.
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/jobs -run TestSeededDamage -damages 1000
//	ASKBACK_SYSTEM=1 go test ./internal/tests/jobs -run TestSeededDamage -damage 4711 -damages 1 -v
//
// # Histories
//
// A history is a seeded sequence of what happens to a job that keeps views of one PostgreSQL database in another:
// writes, migrations on both sides, bad rows, deploys, stops, lost slots and a promotion. Whenever the rows are valid
// again, each target must come to equal PostgreSQL's own query. No start gets an option that says what to do with the
// state. A seed repeats the events, but not their timing.
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/jobs -run 'TestHistories$' -histories 200 -parallel 8 -timeout 1h
//	ASKBACK_SYSTEM=1 go test ./internal/tests/jobs -run 'TestHistories$' -history 47 -histories 1 -v
//
// # A long life
//
// Program shop has windows, a join and timers, reads Kafka and writes PostgreSQL. While its input flows, the command
// line upgrades it, rescales it, rolls it back and moves it between two clusters, whose processes are killed meanwhile.
// Before some changes the job fails, crashes, falls behind or loses its database. Its rows then equal those of a plain
// loop.
//
//	ASKBACK_SYSTEM=1 ASKBACK_LIFE_CHANGES=50 go test ./internal/tests/jobs -run TestChangesUnderKills -timeout 30m -v
//
// Program bank queries the tables of pgbench, and mirrors the results. Under pgbench its tasks, its workers and
// PostgreSQL are killed, and it is upgraded, rescaled, rolled back and started from a savepoint. A trigger checks each
// commit of the targets, which in the end equal PostgreSQL's own queries.
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/jobs -run Pgbench -v
//
// ASKBACK_LIFE_SEED repeats the choice of input, changes and kills, but not their timing. Both tests need Linux.
package jobs
