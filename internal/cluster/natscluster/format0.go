package natscluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/stored"
)

// ErrFormat0 occurs when the bucket has a topology of format 0 that has not completed.
var ErrFormat0 = errors.New("a cluster of format 0 (commit 3665355) cannot be resumed")

// OtherFormat reports whether err refuses the cluster's data for its format. No retry mends that.
func OtherFormat(err error) bool {
	return errors.Is(err, stored.ErrNewer) || errors.Is(err, ErrFormat0)
}

// description0 is the description of a bucket that was made in format 0.
const description0 = "Askback: topologies, supervisors, and who leads"

// checkBucket0 refuses a bucket of format 0 before a nimbus changes its limits or takes its lease.
// The records decide: release 0.1 may have taken the bucket over, and kept the description.
func checkBucket0(ctx context.Context, js jetstream.JetStream, p Subjects, s jetstream.Stream) error {
	if s.CachedInfo().Config.Description != description0 {
		return nil
	}
	_, err := OpenReader(js.Conn(), p).Records(ctx)
	if errors.Is(err, ErrDamaged) {
		return nil // the leader reports it
	}
	return err
}

// checkRecord0 refuses a record of format 0 whose program would be started. That format always
// wrote all settings, under their Go names; no later one has the name "SoftBound".
func checkRecord0(name string, data []byte) error {
	var r struct {
		Status cluster.Status
		Spec   struct{ Settings struct{ SoftBound *int } }
	}
	_ = json.Unmarshal(data, &r) // the caller reports a value that is no JSON
	if r.Spec.Settings.SoftBound == nil || !r.Status.Running() {
		return nil
	}
	return fmt.Errorf("%w: the stored program of topology %s uses other subjects than this release: "+
		"let it finish, or kill it, with the nimbus and supervisors that it was submitted to, "+
		"and submit the ported program to a new cluster", ErrFormat0, name)
}
