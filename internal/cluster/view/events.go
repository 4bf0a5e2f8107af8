package view

import (
	"math"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// Events are the events of a topology, or of the cluster, oldest first: askback explain.
type Events struct {
	Topology          string         `json:"topology,omitempty"` // left out: the cluster
	DeadTuples        uint64         `json:"dead_tuples"`
	DroppedTuples     uint64         `json:"dropped_tuples"`
	LateTuples        uint64         `json:"late_tuples"`
	DroppedLateTuples uint64         `json:"dropped_late_tuples"`
	UnmatchedTuples   uint64         `json:"unmatched_tuples"` // found no row in an Enrich
	Losses            []OperatorLoss `json:"losses"`           // of operators that have lost tuples, or had late ones
	Failure           *Failure       `json:"failure,omitempty"`
	Events            []Event        `json:"events"`
}

// An OperatorLoss counts the tuples that one operator has lost, as its program declares, and those that came late, which are lost only if they were
// dropped.
type OperatorLoss struct {
	Operator          string `json:"operator"`
	DeadTuples        uint64 `json:"dead_tuples"`
	DroppedTuples     uint64 `json:"dropped_tuples"`
	LateTuples        uint64 `json:"late_tuples"`
	DroppedLateTuples uint64 `json:"dropped_late_tuples"`
	UnmatchedTuples   uint64 `json:"unmatched_tuples"` // found no row in an Enrich
}

// An Event is one thing that happened. With --follow each is a line of its own.
type Event struct {
	At         time.Time         `json:"at"`
	Kind       cluster.EventKind `json:"kind"`
	Instance   cluster.Instance  `json:"instance,omitempty"`
	Supervisor string            `json:"supervisor,omitempty"`
	Slot       *int              `json:"slot,omitempty"`
	Task       string            `json:"task,omitempty"`
	By         string            `json:"by,omitempty"` // the user whose request it was
	Text       string            `json:"text"`
	Recovery   *Recovery         `json:"recovery,omitempty"`
	Failure    *Failure          `json:"failure,omitempty"`
}

// A Recovery describes how a task was restored. The four phases follow one another, and add up to TotalSeconds.
type Recovery struct {
	Task          msgid.Alias       `json:"task"`
	Incarnation   msgid.Incarnation `json:"incarnation"`
	Cause         string            `json:"cause"`
	Asked         []string          `json:"asked"`                // message-id sets, one for each channel
	AskedMore     bool              `json:"asked_more,omitempty"` // asked is cut short
	Missed        uint64            `json:"missed"`
	Replayed      uint64            `json:"replayed"`
	Reprocessed   *uint64           `json:"reprocessed,omitempty"` // left out: unknown, since the lost incarnation was in another process
	Duplicates    uint64            `json:"duplicates"`
	Promoted      bool              `json:"promoted,omitempty"` // a standby has taken over
	DetectSeconds float64           `json:"detect_seconds"`     // from the last sign of life until the loss was detected
	StartSeconds  float64           `json:"start_seconds"`      // until the task was started again
	LoadSeconds   float64           `json:"load_seconds"`       // until its log was read
	ReplaySeconds float64           `json:"replay_seconds"`     // until it had caught up
	TotalSeconds  float64           `json:"total_seconds"`
}

// OfEvents returns the view of the events of a topology; "" is the cluster.
func OfEvents(topology string, r *cluster.ExplainReply) *Events {
	v := &Events{Topology: topology, Losses: each(r.Lost, ofLoss), Failure: ofFailure(r.Failure), Events: each(r.Events, OfEvent)}
	sum := cluster.SumLost(r.Lost)
	v.DeadTuples, v.DroppedTuples, v.LateTuples, v.DroppedLateTuples = sum.Dead, sum.Dropped, sum.Late, sum.DroppedLate
	v.UnmatchedTuples = sum.Unmatched
	return v
}

func ofLoss(l *cluster.LostTuples) *OperatorLoss {
	return &OperatorLoss{Operator: l.Operator, DeadTuples: l.Dead, DroppedTuples: l.Dropped, LateTuples: l.Late, DroppedLateTuples: l.DroppedLate,
		UnmatchedTuples: l.Unmatched}
}

// OfEvent returns the view of one event.
func OfEvent(e *cluster.Event) *Event {
	v := &Event{At: e.At, Kind: e.Kind, Instance: e.Instance, Task: e.Task, By: e.By, Text: e.Text, Failure: ofFailure(e.Failure)}
	if e.Slot != nil {
		v.Supervisor, v.Slot = e.Slot.Supervisor, &e.Slot.Number
	}
	if r := e.Recovery; r != nil {
		asked, more := asked(r.Asked)
		v.Recovery = &Recovery{
			Task: r.Alias, Incarnation: r.Incarnation, Cause: r.Cause, Asked: asked, AskedMore: more,
			Missed: r.Missed, Replayed: r.Replayed, Reprocessed: r.Reprocessed, Duplicates: r.Duplicates, Promoted: r.Promoted,
			DetectSeconds: seconds(r.Detect), StartSeconds: seconds(r.Start), LoadSeconds: seconds(r.Load), ReplaySeconds: seconds(r.Replay),
			TotalSeconds: seconds(r.Took),
		}
	}
	return v
}

// seconds converts milliseconds, rounded to microseconds.
func seconds(ms float64) float64 { return math.Round(ms*1000) / 1e6 }

// asked splits the text of a message-id set by channels. If the text was cut short, so is its last channel, which is left
// out.
func asked(text string) (sets []string, more bool) {
	sets = append([]string{}, strings.Fields(text)...)
	if n := len(sets); n > 1 && sets[n-1] == "…" {
		return sets[:n-2], true
	}
	return sets, false
}
