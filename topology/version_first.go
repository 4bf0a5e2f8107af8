package topology

import (
	"fmt"
	"strings"

	"github.com/askback/askback/internal/stored/meaning"
)

// firstText returns the text that release 0.1 hashed. Its logs and cluster records name that hash,
// so no byte of the text may change. This file shares no wording with the printed plan for that reason.
func firstText(p *Plan) string {
	var b strings.Builder
	fmt.Fprintf(&b, "askback plan 1\ntopology %s\n", p.Name)
	for _, o := range p.Operators {
		kind := "bolt"
		if o.Spout != nil {
			kind = "spout"
		}
		fmt.Fprintf(&b, "%s %s %d %d %d\n", kind, o.Name, o.Parallel, o.Pessimism, o.Tick)
		if o.Disk != nil { // no plan of that release is
			b.WriteString("on disk\n")
		}
		if o.CloseIdle {
			b.WriteString("close idle\n")
		}
		if text := firstSemantics(o); text != "" {
			fmt.Fprintf(&b, "semantics %q\n", text)
		}
		for _, s := range o.Streams {
			fmt.Fprintf(&b, "stream %s: %s\n", s.Name, strings.Join(s.Fields.Names(), " "))
		}
		for _, e := range o.Inputs {
			from := e.From.Name
			if e.Stream.Name != "" {
				from += ":" + e.Stream.Name
			}
			fmt.Fprintf(&b, "input %s: %d %v %s\n", from, e.Grouping, e.Fields, e.Name)
		}
	}
	return b.String()
}

func firstSemantics(o *Operator) string {
	if o.typed == nil {
		return o.Semantics
	}
	var all []string
	for _, s := range o.typed.Steps {
		text := firstWords(s)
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

func firstWords(s meaning.Step) string {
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
