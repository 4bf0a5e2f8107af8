package upgrade

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/stored/meaning"
)

// An Operator is what format 1 hashed of an operator of a plan.
type Operator struct {
	Name                     string
	Spout, OnDisk, CloseIdle bool
	Parallel, Pessimism      int
	Tick                     time.Duration
	Semantics                string
	Streams                  []Stream
	Inputs                   []Input
}

// A Stream is an output of an Operator.
type Stream struct {
	Name   string
	Fields []string
}

// An Input is an edge that leads to an Operator.
type Input struct {
	From, Stream string
	Grouping     int
	Fields       []int  // by which it groups
	Name         string // of a custom grouping
}

// PlanText returns the text whose hash named a plan in format 1. Logs and cluster records of that format hold the
// hash, so no byte of the text may change.
func PlanText(topology string, operators []Operator) string {
	var b strings.Builder
	fmt.Fprintf(&b, "askback plan 1\ntopology %s\n", topology)
	for _, o := range operators {
		kind := "bolt"
		if o.Spout {
			kind = "spout"
		}
		fmt.Fprintf(&b, "%s %s %d %d %d\n", kind, o.Name, o.Parallel, o.Pessimism, o.Tick)
		if o.OnDisk { // no plan of that format is
			b.WriteString("on disk\n")
		}
		if o.CloseIdle {
			b.WriteString("close idle\n")
		}
		if o.Semantics != "" {
			fmt.Fprintf(&b, "semantics %q\n", o.Semantics)
		}
		for _, s := range o.Streams {
			fmt.Fprintf(&b, "stream %s: %s\n", s.Name, strings.Join(s.Fields, " "))
		}
		for _, e := range o.Inputs {
			from := e.From
			if e.Stream != "" {
				from += ":" + e.Stream
			}
			fmt.Fprintf(&b, "input %s: %d %v %s\n", from, e.Grouping, e.Fields, e.Name)
		}
	}
	return b.String()
}

// Semantics returns Operator.Semantics for an operator of typed steps.
func Semantics(steps []meaning.Step) string {
	var all []string
	for _, s := range steps {
		text := planWords(s)
		if s.Lateness > 0 {
			text += fmt.Sprintf(", lateness %v", s.Lateness)
		}
		if s.Early > 0 {
			text += fmt.Sprintf(", early every %v", s.Early)
		}
		if text != "" {
			all = append(all, text)
		}
	}
	return strings.Join(all, "; ")
}

func planWords(s meaning.Step) string {
	switch s.Kind {
	case meaning.AllTime:
		return "one window of all time"
	case meaning.Sessions:
		return fmt.Sprintf("sessions with a gap of %v", s.Size)
	case meaning.Windows:
		if s.Size == s.Every {
			return fmt.Sprintf("windows of %v", s.Size)
		}
		return fmt.Sprintf("windows of %v every %v", s.Size, s.Every)
	case meaning.LastValues:
		return fmt.Sprintf("windows of %d values every %d", s.Values, s.Stride)
	case meaning.Enrich:
		if s.Size > 0 {
			return fmt.Sprintf("versions expire after %v", s.Size)
		}
	case meaning.Join:
		kind := "inner"
		switch {
		case s.Left && s.Right:
			kind = "full"
		case s.Left:
			kind = "left"
		case s.Right:
			kind = "right"
		}
		if s.Size > 0 {
			return fmt.Sprintf("%s join in windows of %v", kind, s.Size)
		}
		return fmt.Sprintf("%s join from %v to %v", kind, s.Lower, s.Upper)
	}
	return ""
}
