package reading

import (
	"context"
	"errors"
)

// A Passer is a reader that can go on behind input that is gone, when the user restores the job.
type Passer interface {
	// PassGone follows Enter. It moves the position past what is gone now, and describes each loss.
	PassGone(ctx context.Context) (lost []string, err error)
}

// ErrCannotTell occurs in PassGone if the connector has no means to find out.
var ErrCannotTell = errors.New("cannot tell whether input is gone, and goes on at its position")

// Restore is the remedy for input that is gone.
const Restore = `go on from the restore point (--restore, or "askback restore")`
