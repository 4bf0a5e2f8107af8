package web

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
)

// A Local is a Source whose topology runs in this process, so that the pages read its state without a connection.
type Local interface {
	LocalState(name string) (inspect.Source, error)
	// LocalSavepoint returns blocks of which each Read is one attempt at a savepoint.
	LocalSavepoint(name string) (savepoint.Blocks, error)
}

// Bounds of a look into state.
const (
	shownEntries = 100
	mostEntries  = 10_000
	mostValues   = 8 << 20 // bytes
	shownValue   = 4 << 10 // bytes of one key or value on a page
	mostStates   = 32      // topologies whose steps are remembered
	lookTimeout  = 8 * time.Second
)

// states reads the state of topologies as tuples are read: on a connection of its own, with the permissions of the user.
type states struct {
	local Local
	client.Lazy

	mu sync.Mutex
	of map[string]inspect.Source
}

func (s *states) readable() bool { return s.local != nil || s.Dial != nil }

func (s *states) source(name string) (_ inspect.Source, err error) {
	if s.local != nil {
		return s.local.LocalState(name)
	}
	if err := cluster.CheckName("topology", name, cluster.MaxName); err != nil {
		return nil, &cluster.RequestError{Code: cluster.CodeBadRequest, Text: err.Error()}
	}
	c, err := s.Get()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.of[name] == nil {
		if s.of == nil || len(s.of) >= mostStates {
			s.of = map[string]inspect.Source{}
		}
		s.of[name] = c.State(name)
	}
	return s.of[name], nil
}

// rows returns the first rows of a query, and whether there are more.
func rows(ctx context.Context, from inspect.Source, q inspect.Query, limit int) (all []inspect.Row, more bool, err error) {
	size := 0
	for r, err := range inspect.Rows(ctx, from, q) {
		if err != nil {
			return nil, false, err
		}
		if len(all) == limit || size > mostValues {
			return all, true, nil
		}
		all, size = append(all, r), size+len(r.Key)+len(r.Value)
	}
	return all, false, nil
}

// state answers with a view.State.
func (h *Page) state(w http.ResponseWriter, r *http.Request) {
	v, err := h.readState(r)
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		v = view.State{Error: err.Error()}
		w.WriteHeader(statusOf(err))
	}
	_ = json.NewEncoder(w).Encode(v) // a client that has gone needs no answer
}

func (h *Page) readState(r *http.Request) (v view.State, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), lookTimeout)
	defer cancel()
	form, limit := r.URL.Query(), shownEntries
	if form.Has("limit") {
		if limit, err = strconv.Atoi(form.Get("limit")); err != nil || limit < 1 || limit > mostEntries {
			return v, &cluster.RequestError{Code: cluster.CodeBadRequest, Text: "limit: want 1 to " + strconv.Itoa(mostEntries) + `; "askback state" lists more`}
		}
	}
	from, err := h.states.source(r.PathValue("name"))
	if err != nil {
		return v, err
	}
	q := inspect.Query{Step: r.PathValue("step"), All: form.Get("all") == "true"}
	if q.Step == "" {
		steps, err := from.Steps(ctx)
		for _, s := range inspect.Summarize(steps) {
			v.Steps = append(v.Steps, view.StateStep(s))
		}
		return v, err
	}
	if key := form.Get("key"); form.Has("key") {
		q.Key = &key
	}
	all, more, err := rows(ctx, from, q, limit)
	v = view.State{Entries: []view.StateEntry{}, More: more}
	for _, row := range all {
		v.Entries = append(v.Entries, view.StateEntry(row))
	}
	return v, err
}

// A lookup is the form of the tab State, with its answer.
type lookup struct {
	Steps     []string // to choose from
	Step, Key string
	Rows      []shownRow
	More      bool
	Error     string
}

type shownRow struct {
	inspect.Row
	KeyText, ValueText string
}

// lookUp answers the form, if it was sent. The page is then still, lest each viewer ask the tasks twice a second.
func (h *Page) lookUp(r *http.Request, p *topologyPage) *lookup {
	l := &lookup{Step: r.URL.Query().Get("step"), Key: r.URL.Query().Get("key")}
	add := func(step string) {
		if step != "" && !slices.Contains(l.Steps, step) {
			l.Steps = append(l.Steps, step)
		}
	}
	for _, s := range p.Steps {
		if s.Keyed {
			add(s.Step)
		}
	}
	for _, o := range p.Topology.Operators {
		if o.Kind != "system" {
			add(o.Name)
		}
	}
	if l.Step == "" {
		return l
	}
	p.Still = true
	ctx, cancel := context.WithTimeout(r.Context(), lookTimeout)
	defer cancel()
	q := inspect.Query{Step: l.Step}
	if l.Key != "" {
		q.Key = &l.Key
	}
	var all []inspect.Row
	from, err := h.states.source(p.Topology.Name)
	if err == nil {
		all, l.More, err = rows(ctx, from, q, shownEntries)
	}
	if err != nil {
		l.Error = err.Error()
	}
	for _, row := range all {
		l.Rows = append(l.Rows, shownRow{row, shortened(inspect.KeyText(row.Key)), shortened(string(row.Value))})
	}
	return l
}

func shortened(text string) string {
	if len(text) > shownValue {
		return strings.ToValidUTF8(text[:shownValue], "") + "…"
	}
	return text
}
