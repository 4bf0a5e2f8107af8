// Package cluster defines the messages and records that nimbus, supervisors, workers and users of a cluster exchange,
// with its encoding (JSON) and its validation. It knows no transport: package natscluster carries it over NATS.
//
// # The roles
//
//   - Nimbus decides which tasks run where. Several may run; one leads. It runs no task: if all of them are gone, running
//     topologies go on, and only new decisions wait.
//   - A supervisor starts and stops the workers of one host.
//   - A worker is one process: the user's own program, running some tasks of one topology.
//
// # The nouns
//
//   - A Spec is a topology program's description of its topology: operators, streams, edges, needs.
//   - A Record holds all decisions about one submitted topology: its Spec, its Artefact, its Status and its placement. It
//     is one key of the bucket, so each decision is one write.
//   - An Instance names one submission, "wordcount-3k9x2m7q". Subjects, log and permissions belong to it: leftovers of
//     an earlier submission of the same name cannot touch a later one.
//   - A WorkerSlot is a worker's place: an instance, a supervisor, and the number of a slot there.
//   - A Handover moves a topology's state to a savepoint, and from there to its Successor: another Instance, which begins
//     from that Start.
//   - An Assignment lists the tasks that a worker is to run, and how. A Heartbeat reports how a worker and its tasks stand,
//     a HostHeartbeat how a supervisor and its processes stand.
//   - The Runtime is the version of all this. A topology whose program has another one waits for a rebuilt program.
//   - An Event records something worth explaining afterwards.
//
// # Who writes what
//
//	nimbus      ──record─────> bucket ──watch──> supervisor ──assignment──> worker
//	worker      ──heartbeat──> supervisor, nimbus        (repeated twice a second)
//	supervisor  ──heartbeat──> nimbus                    (repeated twice a second)
//	all         ──event──────> stream of events
//	users       ──request────> nimbus, supervisor
//
// Only the leading nimbus writes records, and each of its writes is conditional on its epoch: see Writer. Everything
// else is repeated until it has taken effect, so nothing depends on a single message.
//
// # One submission
//
//  1. client.Submit runs the program to get its Spec. It checks names, sizes and settings, and
//     nimbus checks them again.
//  2. The program is uploaded unless the cluster has its SHA-256. The user's key signs the digest
//     with the topology's name, the arguments and a nonce.
//  3. The leading nimbus takes the name, verifies signature and digest, and makes the log's
//     stream.
//  4. Nimbus writes the record, and then writes it again with a placement, which answers Submit.
//  5. Each supervisor with a slot in the record fetches the program, checks signature and digest,
//     requests the worker's permissions, and executes it with the Launch on descriptor 3
//     (docs/design/security.md). The workers of each of up to 32 topologies have a NATS account of their own
//     (docs/design/security.md).
//  6. The worker builds the plan, compares it with the Spec's version, opens the log and starts
//     its tasks.
//
// # One worker killed
//
//  1. The kernel notifies the supervisor, which kills what is left in the worker's cgroup.
//  2. The spare process gets the Launch and becomes the worker (docs/design/cluster.md). Without one the program
//     is checked and executed. A second later another spare starts.
//  3. The worker's tasks are restored, and ask for what they missed. No other task restarts. A
//     task with a ready standby moves to the standby's worker instead.
//  4. If supervisor and worker are both silent for the detection time, nimbus places the tasks
//     elsewhere (docs/design/cluster.md). A worker that was only cut off is fenced at its next append, and ends.
package cluster
