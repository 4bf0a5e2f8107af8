package scenario

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func init() { All = append(All, under(identified, strategy.Backtrack)...) }

// identified has a user's sink that skips values by their message ids, behind a forward edge. No drain knows how far
// it has written.
var identified = Scenario{
	Shape: "identified", Got: Published,
	Build: func(e *Env) topology.Topology {
		t := stream.New("identified")
		events := stream.From(t, "events", pausing(e, stream.Generate(e.Size, eventOf))).Parallel(2)
		stream.To(stream.Map(events, "events-read", func(v event) string {
			e.Read("events", v.N)
			return line(v.N)
		}), "out", appending{e})
		return t
	},
	Want: func(size int64) (want []string) {
		for n := range size {
			want = append(want, line(n))
		}
		return want
	},
}

type appending struct{ e *Env }

func (a appending) New() stream.Writer[string] { return &appender{e: a.e, written: map[string]bool{}} }

// An appender writes each line at once, with its message id as the stamp.
type appender struct {
	e       *Env
	file    *os.File
	id      string
	written map[string]bool
}

func (a *appender) Prepare(c bolt.Context) (err error) {
	if a.file, err = os.OpenFile(a.e.out(c.Task().Alias.String()), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return err
	}
	text, err := io.ReadAll(a.file)
	for line := range strings.SplitSeq(string(text), "\n") {
		_, id, _ := strings.Cut(line, stampMark)
		a.written[id] = true
	}
	return err
}

func (a *appender) Identify(id msgid.ID) { a.id = id.String() }

func (a *appender) Write(_ context.Context, text string) (err error) {
	if !a.written[a.id] {
		_, err = fmt.Fprintln(a.file, text+stampMark+a.id)
	}
	return err
}

func (a *appender) Close() error {
	if a.file == nil {
		return nil
	}
	return a.file.Close()
}
