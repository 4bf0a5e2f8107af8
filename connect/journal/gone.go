package journal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/source"
)

// Gone implements source.Prober.
func (in *input) Gone(ctx context.Context, known source.Known) (map[string]source.Loss, error) {
	at, listed := known.Positions[partition].Value.(*position)
	if !listed {
		return nil, nil
	}
	r, err := in.attach(ctx, *at)
	if err != nil {
		return nil, err
	}
	info, err := r.info(ctx)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, fmt.Errorf("journal %s is not there: begin a new one with --drop-state %s", r.opt.Stream, in.task.Alias.Operator)
	} else if err != nil {
		return nil, r.away(err)
	}
	first, last := max(info.State.FirstSeq, 1), info.State.LastSeq
	if at.Time == 0 && first <= at.Seq+1 && at.Seq <= last {
		return nil, nil
	}
	if at.Time != 0 {
		switch m, err := r.get(ctx, at.Seq); {
		case err == nil && m.Time.UnixNano() == at.Time:
			return nil, nil
		case err != nil && !errors.Is(err, errGone):
			return nil, r.away(err)
		}
	}
	// By time, since the numbers may be those of a stream that was made anew.
	next, err := r.firstSince(ctx, time.Unix(0, at.Time+1), first, last+1)
	if err != nil {
		return nil, r.away(err)
	}
	return map[string]source.Loss{partition: {
		What: fmt.Sprintf("what journal %s had after request %d, and before its present request %d", r.opt.Stream, at.At(), next),
		Next: position{Seq: next - 1, Source: at.Source, Removed: first - 1},
	}}, nil
}
