package cli

import (
	"fmt"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/numeral"
)

// An eventTime is how far event time has come in an operator, as --json prints it.
type eventTime struct {
	Operator string    `json:"operator"`
	At       time.Time `json:"event_time_at,omitzero"` // of its slowest task; left out: there has been no watermark, or all input has ended
	Ended    bool      `json:"ended"`
	Behind   float64   `json:"behind_seconds"`  // the task that is furthest, of all operators
	Text     string    `json:"text,omitempty"`  // what holds event time back
	Clock    *clock    `json:"clock,omitempty"` // left out: the operator assigns no event time
}

// A clock is a step that assigns event time, with the values that came later than its bound.
type clock struct {
	Step     string  `json:"step"`
	Bound    float64 `json:"bound_seconds"`
	Behind   uint64  `json:"behind_tuples"`
	Catch99  float64 `json:"catch_99_seconds,omitempty"` // a bound that catches 99 % of them
	Catch999 float64 `json:"catch_999_seconds,omitempty"`
	CatchAll float64 `json:"catch_all_seconds,omitempty"`
	Ahead    uint64  `json:"ahead_tuples,omitempty"`
}

func eventTimes(r *askback.Report) (all []eventTime) {
	for _, o := range r.EventTime() {
		its := eventTime{Operator: o.Operator, At: o.At, Ended: o.Ended, Behind: o.Behind.Seconds(), Text: o.Held}
		if l := o.Lateness; l != nil {
			its.Clock = &clock{l.Step, l.Bound.Seconds(), l.Behind, l.Catch99.Seconds(), l.Catch999.Seconds(), l.CatchAll.Seconds(), l.Ahead}
		}
		all = append(all, its)
	}
	return all
}

// eventTime prints which tuples came late, which bounds would have caught them, and where event time was held back.
func (s *story) eventTime(r *askback.Report) {
	if text := late(r); text != "" {
		s.line("late", "%s", text)
	}
	for _, o := range r.EventTime() {
		if o.Held != "" && !r.Drained { // a drain stops the sources, and event time with them
			at := "without a watermark"
			if !o.At.IsZero() {
				at = "at " + o.At.Format("2006-01-02 15:04:05.0 MST")
			}
			s.line("time", "%s is %s, %s", o.Operator, at, o.Held)
		}
		if l := o.Lateness; l != nil && l.Behind > 0 {
			s.line("time", "%s: %d values came later than its bound of %v; %v would have caught 99 %% of them, %v 99.9 %%, %v all",
				l.Step, l.Behind, l.Bound, l.Catch99, l.Catch999, l.CatchAll)
		}
		if l := o.Lateness; l != nil && l.Ahead > 0 {
			s.line("time", "%s: %s too far ahead did not move event time",
				l.Step, numeral.Plural(int(l.Ahead), "value"))
		}
	}
}

// late describes the tuples that came after their window was closed, by operator; "" if there were none.
func late(r *askback.Report) string {
	total := r.Totals()
	if total.Late == 0 {
		return ""
	}
	where := byOperator(r, func(c askback.Counts) uint64 { return c.Late })
	dropped := fmt.Sprintf("%d of them were dropped", total.DroppedLate)
	switch total.DroppedLate {
	case 0:
		dropped = "none was dropped"
	case total.Late:
		dropped = "and were dropped"
	}
	return fmt.Sprintf("%d came after their window was closed (%s), %s", total.Late, where, dropped)
}
