// Package life tests a job that lives for long. Program shop has windows, a join and timers, reads Kafka and writes PostgreSQL.
// While its input flows, the command line upgrades it, rescales it, rolls it back and moves it between two clusters, and
// processes of the clusters are killed in the middle of that. Before some changes the job fails, crashes, falls behind or
// loses its database. Its rows then equal those of a plain loop.
//
//	ASKBACK_SYSTEM=1 ASKBACK_LIFE_CHANGES=50 go test ./internal/tests/life -timeout 30m -v
//
// ASKBACK_LIFE_SEED repeats the choice of input, changes and kills, but not their timing. The test needs Linux.
package life
