package recovery

import "github.com/askback/askback/msgid"

// A Recorder is a machine whose log holds the order in which its task consumed its inputs.
type Recorder interface {
	Machine
	// Recorded returns, for a machine that was just restored, the position of each input up to
	// which the log holds that order. Without a record of turns that is where it was restored; the
	// order then follows from the input. Whole reports whether the log has all determinants of the
	// task up to its newest snapshot.
	Recorded() (at []msgid.Seq, whole bool)
}
