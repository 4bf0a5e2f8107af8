package source

import (
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/spout"
)

// isOutage reports whether an error of a connector is to be waited out.
func isOutage(err error) bool { return bolt.IsOutage(err) && !bolt.IsPermanent(err) }

// failed returns the error of a partition's Read for the task. That of a partition which had caught
// up is new, whatever earlier incarnations have met.
func (r *reader) failed(p *partition, at int64, err error) error {
	if dead, is := err.(deadEnd); is { // a replay needs the records
		err = dead.of
	}
	if err = failure(r.label(p), err); p.passed {
		return err
	}
	return &reading.StuckError{At: fmt.Sprint(p.name, "@", at), Err: err}
}

// label returns what messages call a partition.
func (r *reader) label(p *partition) string {
	if r.input.Can.Label != nil {
		return r.input.Can.Label(p.name)
	}
	return "partition " + p.name
}

// failure returns an error of a connector for the task. The task must not take it for a pause
// because of what it wraps.
func failure(what string, err error) error {
	if !errors.Is(err, spout.ErrIdle) {
		return fmt.Errorf("%s: %w", what, err)
	}
	flat := fmt.Errorf("%s: %v", what, err)
	if bolt.IsPermanent(err) {
		return bolt.Permanent(flat)
	}
	return flat
}
