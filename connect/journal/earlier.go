package journal

import (
	"context"
	"fmt"
	"maps"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/jsapi"
)

// A journal can outlive the job that reads it, and it keeps requests for some time after they are read. So a job marks
// its journal once it has stored a position there, and a source without a position refuses a marked one.

// Report implements connect.Reporter. It sets the mark. In a cluster nimbus does that.
func (in *input) Report(ctx context.Context, positions map[string]position) error {
	r := in.attached()
	if in.marked || r == nil || r.lent != nil || positions[partition].Time == 0 || r.run != nil && r.run.Replay {
		return nil
	}
	info, err := r.info(ctx)
	if err != nil {
		return err
	}
	if c := info.Config; c.Metadata[localrun.ReadKey] == "" {
		metadata := map[string]string{localrun.ReadKey: "true"}
		maps.Copy(metadata, c.Metadata)
		c.Metadata = metadata
		_, err = jsapi.Client(r.nc, r.opt.Domain).UpdateStream(ctx, c)
	}
	in.marked = err == nil
	return err
}

// checkUnread is called when the source begins without a position. A restore has told the user what it repeats.
func (r *receiver) checkUnread(ctx context.Context, info *jetstream.StreamInfo) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.opened == nil || r.opened.found == 0 || info.Config.Metadata[localrun.ReadKey] == "":
	case r.riskDuplicates || r.run != nil && r.run.Restored || !rules.FromContext(ctx).RefusesRisks():
	default:
		return bolt.Permanent(fmt.Errorf("journal %s has %d requests of an earlier job, "+
			"which this one would emit again: "+
			"resume that job's log or savepoint; or set another Stream to begin empty; or call RiskDuplicates",
			r.opt.Stream, r.opened.found))
	}
	return nil
}
