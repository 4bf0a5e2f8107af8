package sink

// A Witness is a Conn that notices when its output was replaced by another one of the same name. Under AtLeastOnce
// no position can carry what it knows to the next incarnation, so snapshots and savepoints do.
type Witness interface {
	// Known returns what tells the outputs that it has written to from others. A Commit may be under way.
	Known() []byte
	// Learn adds what Known has returned in an earlier task. It precedes Claim.
	Learn(known []byte)
	// Check follows Claim. It returns an error if an output was replaced, and so does any later Commit to such an
	// output. The errors name the step. With anew, the Witness forgets what earlier tasks have written.
	Check(step string, anew bool) error
	// Lags reports whether a record since its last call is for an output that Known has only after the commit.
	Lags() bool
}

// known returns what a Witness knows; nil for another Conn.
func (w *Writer) known() []byte {
	if w.can.Witness == nil {
		return nil
	}
	return w.can.Witness.Known()
}

func (w *Writer) learn(known []byte) {
	if w.can.Witness != nil {
		w.can.Witness.Learn(known)
	}
}

// checkOutput follows the claim. What a sink has written earlier does not count under --write-again, nor if the sink
// is new to the job, nor if the position is that of another run.
func (w *Writer) checkOutput() error {
	if w.can.Witness == nil || w.muted {
		return nil
	}
	for _, conn := range w.retired { // the savepoint has told this task what they know
		_ = capabilitiesOf(conn).Witness.Check(w.Step(), true) // it has nothing left to compare
	}
	anew := w.Pending != nil && w.Pending.Again
	if !w.opt.AtLeastOnce {
		fresh := !w.Moved() && w.At.IDs.Empty()
		anew = anew || fresh || w.Pending != nil && w.Pending.New
	}
	return w.can.Witness.Check(w.Step(), anew)
}

// witnessLags reports whether a snapshot must follow the commit of its records.
func (w *Writer) witnessLags() bool {
	return w.opt.AtLeastOnce && w.can.Witness != nil && w.can.Witness.Lags()
}
