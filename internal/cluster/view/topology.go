package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A Topology is the decisions about one topology: the answer to kill, activate, rebalance and other commands.
type Topology struct {
	Name              string           `json:"name"`
	Instance          cluster.Instance `json:"instance"`
	Status            cluster.Status   `json:"status"`
	StatusChangedAt   time.Time        `json:"status_changed_at"`
	Reason            string           `json:"reason,omitempty"`
	Failure           *Failure         `json:"failure,omitempty"`
	SubmittedAt       time.Time        `json:"submitted_at"`
	SubmittedBy       string           `json:"submitted_by,omitempty"`
	LastRequest       *Request         `json:"last_request,omitempty"` // the last one that changed it; left out in a cluster without credentials
	KillAt            time.Time        `json:"kill_at,omitzero"`
	Plan              string           `json:"plan"`
	Strategy          string           `json:"strategy"`
	Durability        string           `json:"durability"`
	Program           Program          `json:"program"`
	Workers           int              `json:"workers"` // number requested
	Tags              []string         `json:"tags,omitempty"`
	Shortage          string           `json:"shortage,omitempty"`
	DeadTuples        *uint64          `json:"dead_tuples,omitempty"` // left out where it is not known: describe has it
	DroppedTuples     *uint64          `json:"dropped_tuples,omitempty"`
	LateTuples        *uint64          `json:"late_tuples,omitempty"`
	DroppedLateTuples *uint64          `json:"dropped_late_tuples,omitempty"`
	UnmatchedTuples   *uint64          `json:"unmatched_tuples,omitempty"`
	Operators         []Operator       `json:"operators"`
	Edges             []Edge           `json:"edges"`
	Warnings          []string         `json:"warnings,omitempty"` // of its plan
	Placement         []Placement      `json:"placement"`
	LogLevel          *LogLevel        `json:"log_level,omitempty"`        // left out: info
	Drain             *Drain           `json:"drain,omitempty"`            // a deploy is under way: its spouts read nothing new
	Parked            []string         `json:"parked,omitempty"`           // operators in trouble that take no input, so that their state can be read or moved
	Handover          *Handover        `json:"handover,omitempty"`         // is under way
	Handovers         []Handover       `json:"handovers,omitempty"`        // the last ones that have ended, the newest last
	PreviousProgram   *Program         `json:"previous_program,omitempty"` // to which a rollback returns
	RestorePointAt    time.Time        `json:"restore_point_at,omitzero"`  // left out: it has none
}

// A Request is what a user has asked for.
type Request struct {
	Verb string    `json:"verb"` // kill, activate, deactivate, rebalance, log-level
	By   string    `json:"by"`   // name of the user, or public key
	At   time.Time `json:"at"`
}

// A Program is the executable of a topology.
type Program struct {
	SHA256    string   `json:"sha256"`
	SizeBytes int64    `json:"size_bytes"`
	Args      []string `json:"args,omitempty"`
	Secrets   []string `json:"secrets,omitempty"` // names only
}

// An Operator is one operator of a topology.
type Operator struct {
	Name              string  `json:"name"`
	Kind              string  `json:"kind"` // spout, bolt, system
	Tasks             int     `json:"tasks"`
	CPUPercent        int64   `json:"cpu_percent,omitempty"`  // of one core, for each task
	MemoryBytes       int64   `json:"memory_bytes,omitempty"` // for each task
	DeadTuples        *uint64 `json:"dead_tuples,omitempty"`  // left out where it is not known: describe has it
	DroppedTuples     *uint64 `json:"dropped_tuples,omitempty"`
	LateTuples        *uint64 `json:"late_tuples,omitempty"`
	DroppedLateTuples *uint64 `json:"dropped_late_tuples,omitempty"`
	UnmatchedTuples   *uint64 `json:"unmatched_tuples,omitempty"`
	// Tuples and marks of all its tasks in all processes, each once; left out until the topology is complete.
	ConsumedTuples *uint64    `json:"consumed_tuples,omitempty"`
	EmittedTuples  *uint64    `json:"emitted_tuples,omitempty"`
	Activity       []Activity `json:"activity,omitempty"` // what its tasks do with their time, the largest share first; left out where it is not known: describe has it
	status.Marks

	Names    []string `json:"display_names,omitempty"` // what its source reads and its sinks write, such as "topic orders"
	LagUnit  string   `json:"lag_unit,omitempty"`      // of the lag of its tasks, in the plural
	Internal bool     `json:"internal,omitempty"`      // the program has not declared it: it serves tables, or the strategy
	FedBy    string   `json:"fed_by,omitempty"`        // of a table: the operator that its rows come from
}

// An Edge is one subscription.
type Edge struct {
	From      string `json:"from"`
	Stream    string `json:"stream,omitempty"` // left out: the default stream
	To        string `json:"to"`
	Grouping  string `json:"grouping"`
	Routing   string `json:"routing,omitempty"`    // in place of a shuffle: forward, by last key or by sink key
	EndsOrder bool   `json:"ends_order,omitempty"` // values of one key or partition may overtake each other
}

// Way returns in words how tuples find their task, as the printed plan does.
func (e Edge) Way() string {
	way := cmp.Or(e.Routing, e.Grouping)
	if e.EndsOrder {
		way += ", order ends"
	}
	return way
}

// A Placement is the tasks of one worker.
type Placement struct {
	Supervisor string        `json:"supervisor"`
	Slot       int           `json:"slot"`
	Tasks      []msgid.Alias `json:"tasks"`
	Standbys   []msgid.Alias `json:"standbys,omitempty"` // the tasks of which it keeps one
	Incoming   []msgid.Alias `json:"incoming,omitempty"` // the tasks that are about to move there
}

// A LogLevel is how much workers log, until a moment.
type LogLevel struct {
	Name   string    `json:"name"`
	EndsAt time.Time `json:"ends_at"`
}

// A Drain is under way, before a program takes over or until all of its tasks have begun.
type Drain struct {
	BeganAt    time.Time `json:"began_at"`
	NextSHA256 string    `json:"next_sha256,omitempty"` // of the program that waits; left out: it has taken over
}

// OfRecord returns the view of a record. It has no counts of lost tuples unless the topology is complete: while it runs, only
// its tasks know them.
func OfRecord(r *cluster.Record) *Topology {
	return ofRecord(r, r.LostTuples, r.Status == cluster.Completed)
}

func ofRecord(r *cluster.Record, lost []cluster.LostTuples, known bool) *Topology {
	v := &Topology{
		Name: r.Spec.Name, Instance: r.Instance, Status: r.Status, StatusChangedAt: r.Since, Reason: r.Reason, Failure: ofFailure(r.Failure),
		SubmittedAt: r.Submitted, SubmittedBy: r.By, KillAt: r.KillAt, Plan: PlanID(r.Plan()), Strategy: r.Spec.Strategy, Durability: r.Durability,
		Program: Program{
			SHA256: r.Artefact.SHA256, SizeBytes: r.Artefact.Size, Args: r.Args, Secrets: r.Secrets().Names(),
		},
		Workers: r.Workers, Tags: r.Tags, Shortage: r.Shortage, Operators: each(r.Spec.Operators, ofOperator), Edges: []Edge{}, Placement: []Placement{},
	}
	if known {
		v.count(lost)
	}
	for i := range r.Totals {
		sum := &r.Totals[i]
		if o := v.Operator(sum.Operator); o != nil {
			o.ConsumedTuples, o.EmittedTuples, o.Marks = &sum.Consumed, &sum.Emitted, sum.Marks
		}
	}
	for _, e := range r.Spec.Edges {
		v.Edges = append(v.Edges, Edge{From: e.From, Stream: e.Stream, To: e.To, Grouping: e.Grouping, Routing: e.Routing, EndsOrder: e.EndsOrder})
	}
	v.Warnings = r.Spec.Warnings
	v.LastRequest = (*Request)(r.Last)
	for _, p := range r.Placement {
		v.Placement = append(v.Placement, Placement{Supervisor: p.Supervisor, Slot: p.Slot, Tasks: p.Tasks, Standbys: p.Standbys, Incoming: p.Incoming})
	}
	if r.Level.Name != "" {
		v.LogLevel = &LogLevel{Name: r.Level.Name, EndsAt: r.Level.Until}
	}
	if d := r.Drain; d != nil {
		if v.Drain = (&Drain{BeganAt: d.Since}); d.Next != nil {
			v.Drain.NextSHA256 = d.Next.Artefact.SHA256
		}
	}
	v.handovers(r)
	return v
}

// DrainText describes the drain that is under way in a topology; "" if there is none.
func DrainText(r *cluster.Record) string {
	switch {
	case r.Next() != nil:
		return fmt.Sprintf("it is being drained for program %.12s", r.Next().Artefact.SHA256)
	case r.Drain != nil:
		return "its spouts read no new input until all tasks of its new program have caught up"
	}
	return ""
}

// PlanID returns the text form of a plan's id.
func PlanID(id uint64) string { return fmt.Sprintf("%016x", id) }

// count sets the counts of lost tuples.
func (v *Topology) count(lost []cluster.LostTuples) {
	all := cluster.SumLost(lost)
	v.DeadTuples, v.DroppedTuples, v.LateTuples, v.DroppedLateTuples = &all.Dead, &all.Dropped, &all.Late, &all.DroppedLate
	v.UnmatchedTuples = &all.Unmatched
	for i := range v.Operators {
		o := &v.Operators[i]
		its := cluster.LostOf(lost, o.Name)
		o.DeadTuples, o.DroppedTuples, o.LateTuples, o.DroppedLateTuples = &its.Dead, &its.Dropped, &its.Late, &its.DroppedLate
		o.UnmatchedTuples = &its.Unmatched
	}
}

// Operator returns the operator of that name, or nil.
func (v *Topology) Operator(name string) *Operator {
	i := slices.IndexFunc(v.Operators, func(o Operator) bool { return o.Name == name })
	if i < 0 {
		return nil
	}
	return &v.Operators[i]
}

func ofOperator(o *cluster.Operator) *Operator {
	v := &Operator{Name: o.Name, Kind: "bolt", Tasks: o.Parallel, CPUPercent: o.CPU, MemoryBytes: o.Memory}
	v.Names, v.LagUnit, v.Internal, v.FedBy = o.Names, o.LagUnit, o.Internal, o.FedBy
	switch {
	case o.System:
		v.Kind = "system"
	case o.Spout:
		v.Kind = "spout"
	}
	return v
}

// WriteWarnings writes a line for each warning of a topology's plan, without characters that a terminal would obey.
func WriteWarnings(w io.Writer, r *cluster.Record) {
	for _, text := range r.Spec.Warnings {
		fmt.Fprintln(w, "warning:", terminal.Line(text))
	}
}
