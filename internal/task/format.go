package task

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/stored"
)

// The stamp of a log refuses a newer format first. These checks are for a log that has lost its stamp.

// checkSnapshot refuses a snapshot with a part of a version that this program cannot read.
func checkSnapshot(snapshot []byte) error {
	own, machine, keyed, err := cutSnapshot(snapshot)
	switch {
	case err != nil, len(own) == 0:
		return nil // the restore reports it, if it needs this snapshot
	case versionAt(own, 0) > stored.Core,
		versionAt(machine, 0) > max(stored.Backtrack, stored.Ack, stored.Barrier),
		versionAt(keyed, len("AS")) > max(stored.State, stored.Manifest):
		return &stored.NewerError{What: "a snapshot"}
	case versionAt(own, 0) == coreUnreleased:
		return fmt.Errorf("%w: a development version wrote it, "+
			"and no release reads its format: finish the run with that version, or begin with another log", ErrSnapshot)
	}
	return nil
}

// coreUnreleased is a version of the core's part that neither format 0 nor format 1 has.
const coreUnreleased = 2

func checkDeterminants(record []byte) error {
	if versionAt(record, 0) > stored.Determinants {
		return &stored.NewerError{What: "a record of determinants"}
	}
	return nil
}

// checkHistory checks all snapshots and determinants of a history.
func checkHistory(h *checkpoint.History) error {
	for _, snapshot := range slices.Concat(h.Chain, h.Later) {
		if err := checkSnapshot(snapshot); err != nil {
			return err
		}
	}
	for _, record := range h.Determinants {
		if err := checkDeterminants(record); err != nil {
			return err
		}
	}
	return nil
}

func versionAt(part []byte, at int) byte {
	if len(part) <= at {
		return 0
	}
	return part[at]
}
