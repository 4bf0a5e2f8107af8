package task

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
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

// coreWithRules is the first version of the core's part that names the task's rules, behind its description.
// Its plain fields follow them.
const coreWithRules = 9

// cutRules returns the format of the rules in the core's part of a snapshot, or 0, and what follows it.
func cutRules(own []byte) (format int, rest []byte, err error) {
	_, rest, err = cutDescription(own)
	if err != nil || own[0] < coreWithRules || len(rest) == 0 {
		return 0, rest, err
	}
	return int(rest[0]), rest[1:], nil
}

// checkRules rejects a snapshot that was taken under later rules than the task has. A power cut may keep the
// entries of a log and lose the change of its label, and a replay under the earlier rules would emit other tuples.
func checkRules(own []byte, has rules.Rules) error {
	if versionAt(own, 0) < coreWithRules {
		return nil
	}
	format, _, err := cutRules(own)
	if err == nil && format > has.Format() {
		return fmt.Errorf("%w: it has the rules of format %d, and the log's label has gone back to %d",
			ErrSnapshot, format, has.Format())
	}
	return err
}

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
