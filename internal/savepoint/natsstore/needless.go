package natsstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/savepoint"
)

// Needless returns the IDs of those of a job's restore points, given newest first, that a power cut
// has damaged, or that precede one which is still whole after the servers' sync lag. One always
// remains. Younger ones are read only for a restore.
func Needless(ctx context.Context, nc *nats.Conn, of Name, points []savepoint.Point, lag time.Duration, restore bool) (ids []string, err error) {
	for i, p := range points[:len(points)-1] {
		synced := time.Since(p.At) >= lag
		if !synced && !restore {
			continue
		}
		of.ID = p.ID
		s, err := Open(nc, of)
		if err == nil { // a power cut takes the last blocks, and these are ends
			err = (&savepoint.Reader{Steps: []string{}}).Read(ctx, s.Written())
		}
		switch {
		case errors.Is(err, savepoint.ErrDamaged), errors.Is(err, ErrGone):
			ids = append(ids, p.ID)
		case err != nil:
			return nil, fmt.Errorf("read %v: %w", &p, err)
		case synced:
			for _, older := range points[i+1:] {
				ids = append(ids, older.ID)
			}
			return ids, nil
		}
	}
	return ids, nil
}
