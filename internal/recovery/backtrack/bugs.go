package backtrack

import "github.com/askback/askback/internal/recovery"

// The bugs that tests plant, each named after its effect.
const (
	earlyRelease      recovery.Bug = "early_release"      // D2: a frame is released before the determinants that led to it are durable
	earlyTrim         recovery.Bug = "early_trim"         // S1: one frame too many is trimmed
	earlyAck          recovery.Bug = "early_ack"          // C2: inputs are reported as stable when a snapshot is captured
	noFence           recovery.Bug = "no_fence"           // T4: messages of a lower incarnation count
	noMark            recovery.Bug = "no_mark"            // S3: no high-water marks
	noDeterminants    recovery.Bug = "no_determinants"    // D1: turns of inputs and timers are not recorded
	noRefusal         recovery.Bug = "no_refusal"         // S4: a target whose log went back is not refused
	noCredit          recovery.Bug = "no_credit"          // flow control: a source does not wait for its target
	duplicateAccepted recovery.Bug = "duplicate_accepted" // T1: a duplicate is delivered
	checksumIgnored   recovery.Bug = "checksum_ignored"   // T5: a frame of another history is accepted
	orderForgotten    recovery.Bug = "order_forgotten"    // D5: a snapshot does not hold the determinants that it covers
	noReads           recovery.Bug = "no_reads"           // D6: a spout's reads are not recorded
)

// Bugs lists them.
var Bugs = []recovery.Bug{
	earlyRelease, earlyTrim, earlyAck, noFence, noMark, noDeterminants, noRefusal, noCredit,
	duplicateAccepted, checksumIgnored, orderForgotten, noReads,
}
