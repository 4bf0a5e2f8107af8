package sim

import (
	"encoding/binary"

	"github.com/askback/askback/topology"
)

// A program is one version of a topology's functions. All have the same plan. The zero program is the first.
type program struct {
	edits map[string]edit // by operator
}

func (p program) editOf(o *topology.Operator) edit { return p.edits[o.Name] }

// An edit is how an operator's function differs from that of the first program: it has one more Map or Filter, which concerns
// all tuples or few. 0: it does not differ.
type edit uint64

func (e edit) filters() bool { return e%2 == 1 }

// apply returns what becomes of a tuple that the function emits.
func (e edit) apply(root string, value uint64) (_ uint64, kept bool) {
	if oneIn := []uint64{1, 2, 5, 20}[e/2%4]; e == 0 || (hashOf(root)+uint64(e/8))%(oneIn+uint64(e%2)) != 0 {
		return value, true
	}
	return value ^ uint64(e), !e.filters()
}

// of returns an output that applies the edit.
func (e edit) of(out output) output {
	if e == 0 {
		return out
	}
	return filtered{out, e.apply}
}

// run runs a logic for a tuple, as the running program has it.
func (l *logic) run(f *fold, in input, out output) {
	if in.edit != nil {
		out = edit(in.edit()).of(out)
	}
	l.tuple(f, in, out)
}

// noting returns chance.edit for an operator: its history notes the edit, so that the oracle folds each tuple as it was processed.
func (w *World) noting(e edit, note func(momentKind, uint64) uint64) func() uint64 {
	if !w.deploys() {
		return nil
	}
	return func() uint64 { return note(editMoment, uint64(e)) }
}

// edits say from which root on a spout has emitted under which edit. They are part of its position.
type edits []editFrom

type editFrom struct {
	root uint64
	edit edit
}

func (all edits) at(root uint64) (e edit) {
	for _, x := range all {
		if x.root <= root {
			e = x.edit
		}
	}
	return e
}

func (all edits) append(b []byte) []byte {
	for _, x := range all {
		b = binary.AppendUvarint(binary.AppendUvarint(b, x.root), uint64(x.edit))
	}
	return b
}

func readEdits(b []byte) (all edits) {
	for len(b) > 0 {
		root, n := binary.Uvarint(b)
		e, k := binary.Uvarint(b[n:])
		all, b = append(all, editFrom{root, edit(e)}), b[n+k:]
	}
	return all
}

// editNext notes and returns the edit under which a spout emits its next root.
func (s *source) editNext() edit {
	if s.edits.at(s.next) != s.edit {
		s.edits = append(s.edits, editFrom{s.next, s.edit})
	}
	return s.edit
}
