package worker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/topology"
)

// ErrRefused: this program cannot run as launched. Submit the program that is to run, with the arguments that its
// workers are to get.
var ErrRefused = errors.New("the worker refuses")

// readLaunch reads the launch from the supervisor, and checks the parts that come from outside. No error shows anything
// of the login.
func readLaunch(r io.Reader) (*cluster.Launch, error) {
	text, err := io.ReadAll(io.LimitReader(r, cluster.MaxLaunch+1))
	if err != nil {
		return nil, fmt.Errorf("read the launch: %w", err)
	}
	l := &cluster.Launch{}
	if len(text) > cluster.MaxLaunch || json.Unmarshal(text, l) != nil {
		return nil, fmt.Errorf("the launch is not JSON of at most %d bytes: a worker is started by a supervisor only", cluster.MaxLaunch)
	}
	if why := cluster.Mismatch("the supervisor", l.Runtime, "this program"); why != "" {
		return nil, fmt.Errorf("%w: %s: rebuild it with the cluster's release of Askback", ErrRefused, why)
	}
	if err := l.Check(); err != nil {
		return nil, fmt.Errorf("start the worker: %w", err)
	}
	return l, nil
}

// planOf builds the plan that the launch names.
func planOf(b *topology.Builder, l *cluster.Launch) (*topology.Plan, *strategies.Implementation, error) {
	s, err := strategies.Named(l.Spec.Strategy)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	plan, err := versionOf(b.Override(l.Parallel).Rescale(l.Rescaled), s, l.Spec.Plan, l.Spec.Versions...)
	return plan, s, err
}

// versionOf builds a plan for frames that carry a version. It must have the first of the submitted versions. A stored
// cluster.Origin may name none: then it must have that of the frames, under the first rules or the latest.
func versionOf(b *topology.Builder, s *strategies.Implementation, frames uint64, submitted ...cluster.Version) (*topology.Plan, error) {
	plan, err := b.BuildWith(s.Extension, described(s))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	want := cluster.Version{Format: 1, Plan: frames}
	if len(submitted) > 0 && submitted[0].Format != 0 {
		want = submitted[0]
	} else if plan.Version == frames {
		want.Format = stored.Format
	}
	if plan.VersionUnder(int(rules.OfFormat(want.Format))) != want.Plan {
		return nil, fmt.Errorf("%w: the plan of topology %q is version %016x here, and %016x was submitted: do its arguments, environment or files differ on this host?",
			ErrRefused, plan.Name, plan.Version, want.Plan)
	}
	plan.Version = frames
	return plan, nil
}

// rulesOf returns the rules that an assignment names.
func rulesOf(a *cluster.Assignment) rules.Rules {
	return rules.OfFormat(cmp.Or(a.Format, stored.Format))
}
