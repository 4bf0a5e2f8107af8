package topology

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/strategy"
)

// VersionUnder returns the version that a release with the rules r (see bolt.Task.Rules) gives the plan, and that its logs name. It is for
// the runtime. Under the latest rules it is the Version that Build sets.
func (p *Plan) VersionUnder(r int) uint64 {
	if rules.Rules(r).HashesPrintedPlan() {
		return hash(firstText(p))
	}
	return hash(canonical(p))
}

// Layout returns a hash of the fields in which the values of package stream travel: their names, kinds and order. It
// is never 0. A tuple holds its fields by position, so only a plan with the same layout can read the tuples that a
// log retains. The layout is not in the version, since a drained log has no tuple left to read.
func (p *Plan) Layout() uint64 {
	var b strings.Builder
	for _, o := range p.Operators {
		if o.typed != nil {
			fmt.Fprintf(&b, "%s %q\n", o.Name, o.typed.Values)
		}
	}
	return hash(b.String())
}

func hash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return max(1, binary.BigEndian.Uint64(sum[:])) // 0 is "no plan"
}

// canonical writes out what gives messages, logs and snapshots their meaning; the package's comment lists it. Names
// cannot hold the separators. Any change of the text needs another stored.Plan, and the old text kept beside firstText.
func canonical(p *Plan) string {
	var b strings.Builder
	under := cmp.Or(p.Strategy.Name, strategy.Backtrack.String()) // Build names none
	fmt.Fprintf(&b, "askback plan %d\ntopology %s\nstrategy %s\n", stored.Plan, p.Name, under)
	for _, o := range p.Operators {
		fmt.Fprintf(&b, "operator %s %t %d %d %t %d\n", o.Name, o.Spout != nil, o.Parallel, o.Pessimism, o.CloseIdle, len(o.Streams))
		if o.Disk != nil {
			b.WriteString("on disk\n")
		}
		if o.typed != nil {
			for _, s := range o.typed.Steps {
				writeStep(&b, s)
			}
		} else {
			// A bolt without a tick may have no method that could repeat a recorded one.
			fmt.Fprintf(&b, "rows %t %q\n", o.Tick > 0, o.Semantics)
			for _, s := range o.Streams {
				writeStream(&b, s)
			}
		}
		for _, e := range o.Inputs {
			writeInput(&b, e)
		}
	}
	return b.String()
}

// writeStep leaves out the settings that are zero, so that a new setting changes no plan that does not use it.
func writeStep(b *strings.Builder, s meaning.Step) {
	fmt.Fprintf(b, "step %s %s %q", s.Name, s.Kind, s.Keys)
	writeSetting(b, "clocked", s.Clocked)
	writeSetting(b, "changes", s.Changes)
	writeSetting(b, "expires", s.Expires)
	writeSetting(b, "running", s.Running)
	writeSetting(b, "size", int64(s.Size))
	writeSetting(b, "every", int64(s.Every))
	writeSetting(b, "lateness", int64(s.Lateness))
	writeSetting(b, "early", int64(s.Early))
	writeSetting(b, "offset", int64(s.Offset))
	writeSetting(b, "weekday", int(s.Weekday))
	writeSetting(b, "zone", s.Zone)
	writeSetting(b, "zone-offset", int64(s.ZoneOffset))
	writeSetting(b, "values", s.Values)
	writeSetting(b, "stride", s.Stride)
	writeSetting(b, "lower", int64(s.Lower))
	writeSetting(b, "upper", int64(s.Upper))
	writeSetting(b, "left", s.Left)
	writeSetting(b, "right", s.Right)
	writeSetting(b, "rows", s.Rows)
	b.WriteByte('\n')
}

func writeSetting[T comparable](b *strings.Builder, name string, value T) {
	if value != *new(T) {
		fmt.Fprintf(b, " %s=%v", name, value)
	}
}

func writeStream(b *strings.Builder, s *Stream) {
	fmt.Fprintf(b, "stream %s: %s\n", s.Name, strings.Join(s.Fields.Names(), " "))
}

// writeInput names the stream by its place, since package stream calls a stream after the last step that is fused before
// it. Name and fields count only where the reader sees them.
func writeInput(b *strings.Builder, e *Edge) {
	fmt.Fprintf(b, "input %s %d: %d %v %s\n", e.From.Name, slices.Index(e.From.Streams, e.Stream), e.Grouping, e.Fields, e.Name)
	switch {
	case e.To.typed == nil:
		writeStream(b, e.Stream)
	case e.To.typed.Identifies:
		fmt.Fprintf(b, "ids %s\n", e.Stream.Name)
	}
}
