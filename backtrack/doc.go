// Package backtrack is the recovery strategy that Askback is named after. Tuples flow without waiting for
// acknowledgements; a task that was restored after a failure asks its sources for exactly the tuples that it missed.
//
// The idea is that of Chen, Hsu and Castellanos, "Fault Tolerant Distributed Stream Processing based on Backtracking"
// (IJNDC 2013), made safe for several inputs merged in any order, several tasks failing at once, paused tasks that resume,
// messages lost without a crash, and sinks. Each tuple takes effect once.
//
// A program need not import this package: it is the default strategy, strategy.Backtrack, of every run. It is one state
// machine per task. The machine decides, and the task acts. The only export, New, is for the runtime.
//
// The machine has no goroutine, clock, disk, network or randomness, so the scripts in its testdata
// show each failure step by step. Read those beside this page.
//
// # The files
//
//	machine.go       the machine: Step hands each event to its handler
//	input.go         the target's end of a channel: frames, marks, ACKs
//	output.go        the source's end: retention, release, flow control
//	grant.go         the credit that a target grants
//	ask.go           how a target asks for lost tuples, and how its source answers the ASK
//	determinants.go  the log of what a replay could not repeat
//	reads.go         the determinants of a spout with partitions
//	future.go        the timestamps that were ahead of the clock
//	prepared.go      the time and chance that an operator gets while it is prepared
//	logahead.go      the output of a spout that cannot read its input again
//	notes.go         what an operator tells its next incarnation
//	snapshot.go      when snapshots are taken, and their encoding
//	urge.go          how a source requests a snapshot
//	pace.go          how the cost of appends and snapshots spaces them
//	restore.go       the start from a snapshot and the determinants after it
//	strays.go        tuples that were given up only in a replay
//	shown.go         what readers of the state have seen
//	clean.go         when a task is drained
//	park.go          how a drain goes around a task in trouble
//	trial.go         the start of a program that may have changed
//	replay.go        a replay for a debugger
//	standing.go      counts of the outputs that hold up the task
//
// # The nouns
//
//   - A channel carries the tuples of one source task to one target task, in frames, numbered 1, 2, 3 …
//   - An input is the target's end of a channel, an output the source's. They are the two halves of the protocol.
//   - An incarnation is the count of a task's starts. Messages of a lower one no longer count.
//   - A determinant is an outcome that a replay could not repeat: which input had its turn for how many tuples, a timer,
//     the time, a random number, a tuple given up and why, which targets are local. The word is that of Elnozahy,
//     Alvisi, Wang and Johnson, "A Survey of Rollback-Recovery Protocols" (2002).
//   - The determinant log of a task holds them in their order, numbered.
//   - A snapshot is the task at one moment; the task log holds snapshots and the determinants since.
//   - A frame's gate is the last determinant that led to it. The frame is released when its gate is durable.
//   - A mark is the source's high-water mark: "released up to here". It travels in order with the data.
//   - An ACK reports the target's positions: stable (in a durable snapshot), received, consumed. No source waits for one
//     before it emits.
//   - An ASK names the tuples that the target is missing. The answer comes on the replay subject, beside the live traffic.
//   - A task is in replay debt while it has not yet regenerated tuples that its targets, or theirs, have consumed before.
//   - A trial is the time in which a program shows that it can go on from the log, before it may change anything.
//
// # How a tuple travels
//
//	source                                                  target
//	#1 … stable ├── released ──┤── gated ──┤ emitted        #1 … consumed ├── ready ──┤ accepted … ahead
//	            └ retained until stable ───┘
//
// The source's operator emits it into the open frame. The sealed frame is retained, and published as soon as its gate is
// durable and the target's credit reaches. The target checks the frame's incarnation, its number and its checksum, queues
// it behind those before it, and lets its operator consume it. It records that this input had its turn; frames that the
// operator emits then have that turn for their gate. Some time later a snapshot covers the tuple, the ACK reports that it
// is stable, and the source frees it. In normal operation an output costs only the check of the gate, and one small append
// now and then for all frames that wait.
//
// # How a lost tuple is asked back
//
//	a publishes   #1-9   #10-19   #20-25   MARK #25
//	                       ✗                           lost
//	b receives    #1-9             #20-25  MARK #25
//	b asks                         ASK #10-19
//	a resends                              #10-19      b consumes #10-19 #20-25
//
// Data and marks come in order. So each message that arrives proves which ones were lost before it: a frame above a hole,
// or a mark above all frames. The hole is asked for once, whole, and again with growing delay until it is filled.
//
// # How a crash is survived
//
// A restored target loads its newest snapshot, greets each source with its position, and receives in answer how far the
// source has released. It missed the tuples that lie between; it asks for them, and consumes them in the turns that its log
// holds, until the log is exhausted. So it emits the tuples that the lost incarnation emitted, under the same ids.
//
// A restored source greets its targets, and publishes no frame before a target has reported its position. Frames that it
// regenerates up to there are retained and not sent; those above go out in order. So each frame arrives once in the normal
// case, and after any case a duplicate is identical, hence harmless.
//
// If both fail the source regenerates for its target from its own log and its own sources, back to the spouts, whose input
// can be read again. All other tasks continue.
//
// # The rules
//
// Target (input.go, ask.go):
//
//   - T1: a tuple that was received before is a duplicate: dropped and counted; a frame that straddles is trimmed.
//   - T2: the next frame is delivered. A frame above a hole waits, within bounds, and the hole is asked for.
//   - T3: a mark above all that has arrived shows a hole too; without marks the last tuple before a pause could be
//     lost unseen.
//   - T4: frames and signals of a lower incarnation than one already seen are rejected and counted. (Of targets:
//     output.go.) A task that receives an answer to a higher incarnation of itself was superseded, and stops.
//   - T5: a frame must continue the channel's running checksum, else its source's history is not the one that was consumed:
//     the operator is not deterministic, and the task fails before consuming any tuple of it. The target also reports the
//     checksum at its position, and a restored source compares it with the one that it regenerates, since no frame may
//     follow.
//
// Source (output.go, ask.go):
//
//   - S1: a frame is retained until it is stable. At the soft bound the source urges its targets to take a
//     snapshot, at the hard bound it stops consuming. It never drops.
//   - S2: an ASK is answered with exactly the released part of the tuples that it names, paced by the channel's credit.
//     Those that are not regenerated yet follow when they are.
//   - S3: a channel with frames that are released and not stable repeats its mark, with growing delay; seldom, once the
//     target has reported that it has them all. So does one whose target is in replay debt, since the ACK that ends it may be lost.
//   - S4: the part of an ASK that an ACK has overtaken is ignored. A newer incarnation of a target, restored at a position
//     before one that an older one reported as stable, has a log that went back in time: it is refused, and fails with an
//     error that names both positions. So is a target that answers a new incarnation of the source from a position before
//     the one that was stable when that incarnation began.
//
// Determinants (determinants.go):
//
//   - D1: turns and all other determinants are recorded, run-length encoded.
//   - D2: a frame is released when the determinants that led to it are durable. One append is in flight at a time;
//     consumption never waits for it. Determinants that no frame waits for are not appended, unless there are very many.
//   - D3: a task with one input that requests no determinant records none, so no frame waits.
//   - D4: an append whose answer was lost is settled by reading the log. (Package checkpoint, Writer.)
//   - D5: a snapshot holds the determinants that it covers and that were not appended. No restore needs them; but the log then has all, and a
//     task can be executed again for a debugger exactly as it was. (replay.go)
//   - D6: a spout with partitions records which it has found, which had its turn up to where, and which went idle or
//     ended. Restored, it repeats these reads before it makes a new one, and waits for the partition that each names.
//     A spout whose output follows from its position records reads only for its dead letters. (reads.go)
//   - D7: where appends are costly a task makes one between two moments of its pace, unless the frames that wait fill a quarter
//     of a window. The tasks of an operator have the same moments. (pace.go)
//   - D8: a spout that logs ahead releases a frame when a durable snapshot holds it, and appends no
//     reads. Restored, it has nothing to repeat, so its input may vanish. (logahead.go)
//   - D9: a note of the operator is appended at once, in a record without determinants. Nothing waits for it. A
//     restored operator gets the notes since its snapshot. (notes.go)
//
// Snapshots (snapshot.go):
//
//   - C1: a snapshot holds positions and checksums of all channels, the operator's state, and the retained frames. It
//     covers all consumed tuples. None is taken while the operator runs, or while recorded determinants are repeated.
//   - C2: when it is durable, and not before, the inputs' positions are ACKed as stable. A quiet channel, whose
//     source knows that all is stable, gets no ACK.
//   - C3: snapshots run as a wave against the stream: sinks begin, a task follows its targets. So nearly all that a
//     task has emitted is stable by then, and its snapshot stays small. An idle task whose input and output are stable has no wave.
//   - C4: a snapshot may be an increment to the one before. (Of keyed state: package state.)
//   - C5: an urge runs with the stream: a task that is urged freezes, and urges its targets to cover what it has emitted by then. It
//     uploads when they have. A frame that the freeze seals carries the urge; another channel gets a mark. (urge.go)
//   - C6: in a drain a task takes a snapshot as soon as it has no input left. When all tasks are clean, nothing is left to replay.
//     No task is clean while it knows of a debt. (clean.go)
//   - C7: a sink that has written tuples outside which no log holds is not clean before it has got them again. They are a debt. (clean.go)
//   - C8: a task with costly snapshots is thrifty while it is at full load, or an urge says that a task before it is. Its ACKs
//     say so, and those of its sources. These urge it only after most of an interval, or at half of their hard bound. (pace.go)
//
// Restore (restore.go):
//
//   - R1: an incarnation begins with a record of its own in the log, and so fences all before it. (Package
//     checkpoint, Open.)
//   - R2: it starts from the newest snapshot and the determinants after it. (Package checkpoint finds these.)
//   - R3: it greets the source of each input with its position, and asks for the tuples that it missed. (input.go, ask.go)
//   - R4: it consumes in the recorded turns until those are exhausted; regenerated frames that a target has are not
//     sent. (determinants.go, output.go)
//   - R5: no other task stops, rolls back or restarts.
//
// Readers of state (shown.go):
//
//   - V1: an answer is released like a frame. The task records how far it has consumed, and the reader waits until that
//     entry is durable. Where no record can hold that, as in a spout, the reader waits for a snapshot.
//   - V2: a restored task answers no reader until it has come as far as these entries say.
//   - V3: until then its snapshots hold them too, and in a drain they are a debt, as in C7. A parked task need only
//     receive these tuples. The debt lapses when none has come for five seconds: a changed program may emit fewer.
//
// Slow steps, and lookups, which are pessimistic and make an outside call for each tuple:
//
//   - L1: only the tuples that have their answers are delivered (recovery.Config.Runnable), so a frame may be cut. No snapshot is
//     taken within a delivery (C1): a slow call would hold back the output before it, and the other inputs. (machine.go)
//   - L2: a channel's window is also full at a number of items (recovery.Port.Backlog), since a window of bytes may hold minutes of
//     calls. The source then takes no input; the target reports when it has consumed a third. (output.go)
//   - L3: any other target sets that number itself, in each ACK. It grants the items that it can
//     consume in 0.4 s, and whose results its own targets have room for. So a drain is short, however
//     slow a step is. Grants begin small. (grant.go, and recovery.Flow)
//   - L4: a run that emits megabytes is suspended while an output is blocked, unless its frames wait
//     for a snapshot. It stays one run (C1). The last one of a record is no debt. (docs/design/flow-control.md)
//
// Trial, when all tasks start with a program that may have changed (trial.go):
//
//   - P1: a task on trial writes nothing to its log: no determinant, no snapshot. So nothing is acknowledged as stable, trimmed,
//     purged or committed. It is proven when it has repeated its record, and each target's checksum is the one that it has
//     regenerated. The caller ends the trial when every task is proven; if one diverges, the log is as the earlier program left it.
//   - P2: it hears only tasks of the same trial. So tasks may be replaced one after another, in both directions.
//   - P3: its operator runs only as far as a proof needs: its own, or that of a task which it sends to. Timers do not fire, and a
//     task without outputs consumes only its record. What follows from the record is released, also from a frame
//     that goes beyond it.
//   - P4: a task that can repeat no more says so to a target that needs more. A task that then lacks recorded input, or output
//     that a target holds, has diverged.
//
// Parking, when a drain cannot pass through a task (park.go):
//
//   - K1: a parked task runs its operator only while a target has, or needs, output that it has not emitted again. It takes one
//     item at a time, unless it is known to have come further. So it never meets a tuple that it has failed at,
//     but for a sink whose record needs a later one (docs/design/savepoints.md), and a call that was suspended (L4).
//     Status.Seen tells the task how far that goes, so it need not call a fused ForEach again.
//   - K2: a task without a record of its turns tells its source, item by item, what it needs for that.
//   - K3: during the drain its sources send it all that they have, beyond their bounds. They are clean once it has received that.
//     It is clean only when each has answered its hello, and so listens to no earlier incarnation. Each names the
//     incarnation that it has listened to, and the coordinator compares that.
//   - K4: it may take a snapshot within its recorded turns. That holds the rest of the record.
//
// # Why it is right
//
// All that other tasks have seen of a task follows from durable determinants (D2), so a restored task repeats it (R4), and
// duplicates are identical (T1). Every frame that a target may ask for is retained, since only its own durable snapshot
// lets a source trim (S1, C2). A hole cannot hide, since each message that arrives proves which ones were lost before it
// (T2, T3). And where a premise fails, because an operator is secretly nondeterministic (T5) or a log went back (S4), a
// task stops with the reason; no output is invented.
//
// # Flow control
//
// A source sends no more than a window beyond its target's consumed position, and takes no input while it may not send, or
// retains too much. A graph has no cycle, so no task waits for itself; but a replay takes its inputs in a fixed order, and
// could wait for one branch while another keeps their common source waiting. So a target that repeats recorded turns grants
// credit up to their end; and a task in replay debt regenerates beyond its bounds, and reports the debt to its sources
// (output.go, inDebt). Its output beyond the bounds is bounded by its output before the failure.
//
// # Pessimistic tasks
//
// An operator that is nondeterministic by nature is declared so. Its determinants are not recorded, since they would not
// help: its outputs and its state are in the log, as a snapshot, before they are released, frame by frame or tuple by tuple
// (recovery.Pessimism). Restoring it executes no tuple again. Each frame waits for an append, and each append holds the
// state's changes. While more than a few frames are retained, it holds only the new ones (C4).
//
// # The caller's duties
//
// Those of package internal/recovery, in particular: one goroutine; all actions in order before the next step; Appended and
// Uploaded only when the data is durable; and after a Freeze the operator's state of that same moment.
//
// Beyond these: marks and greetings, which are InBand, must take the way of the data. A transport that let one overtake a
// frame would only cost a needless ASK.
//
// # Other packages
//
// The log itself, fencing and purging (package internal/checkpoint); encoding and decoding of
// messages (package channel); spouts whose input can be read again (package spout), and sinks whose
// effects happen once (package bolt); restarts, and the decision that a task is dead (packages
// internal/executor and internal/cluster). Correctness does not depend on detecting failures: a
// task that was wrongly believed dead is fenced.
//
// # Default bounds
//
//   - A channel has 1 MiB of credit (Window), or less by its grant (L3). Without credit
//     the source takes no input, and a run that has emitted 4 MiB waits (L4).
//   - At 1 MiB of retained frames (SoftBound) a task urges its targets to snapshot. At 64 MiB
//     (HardBound) it takes no input, unless it is in replay debt (docs/design/recovery.md). On a cluster both are
//     lower if three snapshots of all tasks would take more than half of the log.
//   - A task holds HardBound and four windows of received frames, and twice that for frames that
//     fill a hole. It drops further frames, counts them (Overflow) and asks for them again. A parked
//     task takes all that its sources have.
//   - One append of at most 64 KiB of determinants is in flight. The rest gathers, run-length
//     encoded.
//   - Each bound lets one frame with a single tuple of up to 65 MiB pass (docs/design/channels.md).
package backtrack
