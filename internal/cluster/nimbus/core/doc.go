// Package core holds the knowledge and the decisions of a leading nimbus. It has no goroutine, NATS, disk or clock:
// heartbeats, requests and the time come in, and records to be written come out.
//
// # The nouns
//
//   - A Core is the knowledge of one leader: the records and hosts as it has written them, and the heartbeats that it
//     has received.
//   - A Write is one record as it is to be from now on, or its end, with the events to publish with it.
//   - A handover moves a topology's state, in attempts; package lifecycle has its steps. The next instance is known as a topology
//     of its own, beside the present one.
//   - An operator in trouble is parked for a handover, or for questions about its state (park.go).
//   - A standby follows a task from another host (standby.go) and takes it over (takeover.go), also in a planned move (move.go).
//   - A topology whose program has another runtime waits for a rebuilt one (waiting.go).
//   - A slot is silent for the time since its last heartbeat, as far as nimbus was listening.
//
// # The caller's duties
//
//  1. Load the records, after winning the lease and before anything else.
//  2. Tell each heartbeat, with the moment at which it arrived.
//  3. Put each Write into the bucket, and only then call Stored. A Write that fails changes nothing; one whose outcome
//     is not known is settled by loading again.
//  4. Call Decide now and then and after each request, until it has nothing to write. See Core.Decide.
//  5. Call RestartDetection when messages may have been missed: silence before does not count.
//  6. Where there are several NATS servers, call ServerHeard and ServerClosed: a server's silence is not its clients'.
//  7. After Decide, make what Unprepared returns and call Prepared. Call Decide after a heartbeat that is Urgent.
//  8. Call Rest when the last rest is over. While it grants none, ask NATS often, and call Answered.
//
// All methods belong to one goroutine. Records that it gives are shared: they are replaced, never changed.
package core
