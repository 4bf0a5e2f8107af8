// Package life tests a job that lives for long. Program shop has windows, a join and timers, reads Kafka and writes PostgreSQL.
// While its input flows, the command line upgrades it, rescales it, rolls it back and moves it between two clusters, and
// processes of the clusters are killed in the middle of that. Before some changes the job fails, crashes, falls behind or
// loses its database. Its rows then equal those of a plain loop.
//
//	ASKBACK_SYSTEM=1 ASKBACK_LIFE_CHANGES=50 go test ./internal/tests/life -timeout 30m -v
//
// Program bank queries the tables of pgbench, and mirrors the results. Under pgbench its tasks, its workers and PostgreSQL
// are killed, and it is upgraded, rescaled, rolled back and started from a savepoint. A trigger checks each commit of the
// targets, which in the end equal PostgreSQL's own queries.
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/life -run Pgbench -v
//
// ASKBACK_LIFE_SEED repeats the choice of input, changes and kills, but not their timing. The tests need Linux.
package life
