package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// A Move is a program with what becomes of some state in it: that of a running topology, or of a savepoint. Nothing in the
// cluster has changed before Client.Move.
type Move struct {
	Changes savepoint.Changes
	// Tasks are the numbers of tasks, by step, that are not the program's own.
	Tasks map[string]int
	// Blind is why no state can move, such as that a task cannot be restored. There are no Changes then, and only a program with
	// the same plan can go on, from the log.
	Blind error

	s     Submission
	state *savepoint.Manifest
	file  savepoint.File // "": it is an upgrade
}

const troubleShows = 20 * time.Second

// PlanUpgrade runs a program for its description, and compares it with the state of the topology s.Name. Steps keep the numbers
// of tasks that a rebalance has given them, unless parallel has others.
func (c *Client) PlanUpgrade(ctx context.Context, s Submission, choices savepoint.Choices, parallel map[string]int) (*Move, error) {
	d, err := c.Describe(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	state, blind := c.Steps(ctx, s.Name)
	// Nimbus parks a task that hangs or crashes only when it has seen that for some seconds.
	for until := time.Now().Add(troubleShows); cluster.CodeOf(blind) == cluster.CodeUnavailable && time.Now().Before(until) && retry.Sleep(ctx, time.Second/2) == nil; {
		state, blind = c.Steps(ctx, s.Name)
	}
	if blind != nil && cluster.CodeOf(blind) != cluster.CodeConflict {
		return nil, blind
	}
	s.Resume, s.move.Upgrade, s.move.Choices = true, true, choices
	s.keepSecrets(d)
	m := &Move{s: s, state: state, Blind: blind}
	if err := m.describe(ctx); err != nil {
		return nil, err
	}
	if err := m.keep(ctx, &d.Record); err != nil {
		return nil, err
	}
	maps.Copy(m.s.move.Rescaled, parallel)
	m.Tasks = maps.Clone(m.s.move.Parallel)
	if maps.Copy(m.Tasks, m.s.move.Rescaled); len(m.Tasks) > 0 {
		if err := m.describe(ctx); err != nil {
			return nil, fmt.Errorf("with the numbers of tasks %v, which --parallel STEP=N changes: %w", m.Tasks, err)
		}
	}
	return m, nil
}

// keep takes over the numbers of tasks that a record has for steps which the program has too.
func (m *Move) keep(ctx context.Context, r *cluster.Record) error {
	q := &m.s.move
	if q.Parallel, q.Rescaled = (map[string]int{}), (map[string]int{}); len(r.Parallel)+len(r.Rescaled) == 0 {
		return nil
	}
	// A Spec lists operators, into which steps are fused. Compared with no state at all, each step is added.
	launch := cluster.Launch{Secrets: m.s.secretsToDescribe(), State: &savepoint.Manifest{}}
	own, err := SpecOf(ctx, m.s.Path, m.s.Args, launch)
	if err != nil {
		return err
	}
	for i, numbers := range []map[string]int{r.Parallel, r.Rescaled} {
		for was, n := range numbers {
			step := cmp.Or(q.Choices.Rename[was], was)
			switch operator := own.Operator(step) != nil; {
			case operator && i == 0:
				q.Parallel[step] = n
			case operator || slices.ContainsFunc(own.Changes, func(c savepoint.Change) bool { return c.Step == step }):
				q.Rescaled[step] = n
			}
		}
	}
	return nil
}

// PlanStart reads a whole savepoint, runs a program for its description, and compares the two.
func PlanStart(ctx context.Context, s Submission, from savepoint.File, choices savepoint.Choices) (*Move, error) {
	state, err := from.Check(ctx)
	if err != nil {
		return nil, err
	}
	s.move.Choices = choices
	m := &Move{s: s, state: state, file: from}
	if err := m.describe(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Move) describe(ctx context.Context) error {
	q := &m.s.move
	if err := m.s.describe(ctx, cluster.Launch{Parallel: q.Parallel, Rescaled: q.Rescaled, State: m.state, Choices: q.Choices}); err != nil {
		return err
	}
	m.Changes = m.s.spec.Changes
	return nil
}

// Err returns a *cluster.RequestError of CodeConflict if the program refuses some of the state. Changes has the reasons.
func (m *Move) Err() error {
	var steps []string
	for _, c := range m.Changes {
		if c.Action == savepoint.Refused && !slices.Contains(steps, strconv.Quote(c.Step)) {
			steps = append(steps, strconv.Quote(c.Step))
		}
	}
	if steps == nil {
		return nil
	}
	return &cluster.RequestError{Code: cluster.CodeConflict, Text: "nothing was changed: the program cannot take the state of " + strings.Join(steps, ", ") + "; the plan of changes says what to do"}
}

// Move submits the program, after its savepoint if it has one, and waits until it runs with the state. Doing, which may be nil,
// is called with each stage. If the program does not come to run, the error is a *cluster.RequestError of CodeConflict.
func (c *Client) Move(ctx context.Context, m *Move, doing func(string)) (_ *Outcome, err error) {
	if err := m.Err(); err != nil {
		return nil, err
	}
	s := m.s
	s.move.Nonce = rand.Text()
	if m.file != "" {
		from := *m.state
		from.ID = rand.Text()
		store := cluster.StoreName{Name: s.Name, ID: from.ID}
		defer func() {
			if err != nil && !errors.As(err, new(*UnknownError)) {
				c.drop(ctx, store)
			}
		}()
		if err := c.upload(ctx, m.file, store, s.Progress); err != nil {
			return nil, err
		}
		s.move.From = &from
	}
	var r *cluster.Record
	if err := c.guarded(ctx, cluster.Operate, cluster.VerbSubmit, func(ctx context.Context) (err error) {
		r, err = c.submitProgram(ctx, s)
		return err
	}); err != nil {
		return nil, err
	}
	return c.handed(ctx, r, s.move.Nonce, doing)
}
