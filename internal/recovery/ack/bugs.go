package ack

import "github.com/askback/askback/internal/recovery"

// The bugs that tests plant, each named after its effect.
const (
	EarlyTrim  recovery.Bug = "ack_early_trim"   // A4: acknowledged tuples are dropped, stable or not
	EarlyEnd   recovery.Bug = "ack_early_end"    // A7: an end mark does not wait for the last snapshot
	NoStepBack recovery.Bug = "ack_no_step_back" // A6: a target keeps its position under a new incarnation of its source
	NoResend   recovery.Bug = "ack_no_resend"    // A2: tuples are not sent again
)

// Bugs lists them all.
var Bugs = []recovery.Bug{EarlyTrim, EarlyEnd, NoStepBack, NoResend}
