// Package supervisor starts and stops the workers of one host.
//
//	s, err := supervisor.New(supervisor.Config{Connection: connection, Dir: "/var/lib/askback", Trust: trust})
//	if err != nil {
//		return err
//	}
//	return s.Run(ctx)
//
// # The nouns
//
//   - A desired is the record's content for one slot of this host: the tasks that its worker is to run.
//   - A worker manager looks after one slot: one goroutine, which fetches the program, starts it, orders it about, starts it again
//     when it dies, and stops it when it is not wanted any more.
//   - A process is a running worker, with all that it has forked: a session of its own, and a cgroup where there are
//     cgroups.
//   - A spare is one more process of the worker's program, which waits to be the next worker.
//   - An output is the text that a process has written, in files that are rotated.
//   - A relay is the process that copies this text from the worker's pipe to the files. It outlives the supervisor, as the
//     worker does. It is the supervisor's program again: init of this package makes a process with ASKBACK_ROLE=relay one.
//   - The pulse measures whether the supervisor itself is punctual and connected, so that its own delay is not taken
//     for that of a worker.
//
// # What it does
//
//	bucket ──want──> worker manager ──exec, signals──> process ──beat──> worker manager
//	                        ──order──────────>
//
// It compares the desired with the actual processes, whenever either changes; it never acts on a change alone. So
// nothing is lost with a lost message, or with the supervisor itself: processes outlive it, and its next run finds them
// by the files that it keeps (the process id, when that process was started, and in which run of the system), and
// adopts them.
//
// A process that ends is started again at once, then after 100 ms, doubling up to 10 s, until one has run for 30 s. A
// process killed from outside is started again at once, unless it had just begun. It is not started again before its
// assignment changes if it reports that its tasks run elsewhere, or that it is not the program that was submitted, or
// if the program may not be run.
//
// Tasks that have standbys are offered to nimbus when their process dies, and the next process starts without them.
//
// A process that lives but sends no heartbeat is killed after the detection time if it is stopped. If it runs, it may
// be looking for another NATS server, and has four seconds more.
//
// Without NATS nothing changes: running workers are looked after, and those that die are started again.
//
// # Where things lie
//
//	Dir/lock                     of the one supervisor that may use Dir
//	Dir/joined                   the name by which a nimbus has let it join
//	Dir/artefacts/SHA            programs
//	Dir/slots/INSTANCE/SLOT/     of a slot: the process's file, the spare one's, its login, its pipe; only the supervisor may look inside
//	Dir/logs/INSTANCE/SLOT/      of a slot: output, output.1 and so on, kept for a day after the slot's end
//	Dir/workers/INSTANCE/SLOT/   of a slot: work, tmp and state-RANDOM, the process's own; gone with the slot
//
// # Goroutines and bounds
//
//   - Run awaits all goroutines: those that watch records, fetch programs ahead, send heartbeats
//     and keepalives, and join nimbus; a manager for each slot; and one for each relay.
//   - A manager keeps only the newest update and the newest heartbeat.
//   - A relay queues 16 chunks of 64 KiB, and drops what the disk does not take within a second
//     (docs/design/monitoring.md). It keeps a file of --max-log and four older ones.
//   - At most 16 requests read output at once. Each reads the newest 64 MiB and returns 4 MiB, in
//     messages of 64 KiB.
//
// # Caveats
//
// Linux 5.10 or newer only, with kernel.yama.ptrace_scope below 3. Run as root, workers are another user; otherwise they
// are the supervisor's own, and can read its files: a supervisor with credentials is refused then, unless RunAs names that
// user. All workers of a host are the same user: secrets of one topology should not be readable by files of the host.
//
// A worker is limited before its program's first instruction: the kernel holds it until then. It cannot gain rights by
// executing another program (no_new_privs), and leaves no core dumps.
//
// The kernel keeps processes from inspecting a worker, since the user it runs as cannot read its program. Workers of
// one user can still send each other signals, and use up shared resources.
//
// A worker's limits are set by cgroup v2 where the supervisor may write to its own cgroup, or, if it is a service of
// systemd, to that of the unit askback-workers.service; else memory is limited by
// RLIMIT_DATA, with room for the reservations of the Go runtime, and the CPU by GOMAXPROCS. The memory limit is the
// demand of its operators as soon as one of them has any: tasks without one are given 64 MiB each. Else it is WorkerMemory.
// The CPU is limited only if all of its tasks have a demand. Processes and threads are limited by a cgroup with the
// controller pids; else those of the workers' user are, together.
//
// A worker's forked processes are killed with it. Where there is a cgroup v2 (5.14 or newer, with or without
// controllers) that is all of them. Where there is none, a process that has left the worker's session lives on if its
// parent has ended, or if the worker has ended by itself.
//
// Output that cannot be written, since the disk is full or stands still, is dropped and counted; a line in the file says so.
// A worker whose relay has been killed while there is no supervisor waits when its pipe is full.
package supervisor
