// Package hostsim counts the messages and the memory of a job on many hosts, for the sizing guide
// (docs/guides/production.md).
//
//	go test ./internal/sim/hostsim -run NONE -bench Hosts -benchtime 1x -timeout 20m
//
// Half of the tasks are sources, which send numbers by key to the other half. Each host has one worker with ten tasks.
// The task cores, the recovery machines and the workers' transports are those of production. The clock, the network and
// the log are simulated: a message or a write takes one millisecond, and nothing fails. Processors are never short, so
// no frame lingers. Heartbeats are left out.
//
// The package has only tests.
package hostsim
