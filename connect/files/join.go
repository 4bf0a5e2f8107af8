package files

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/logjoin"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

// JoinLog returns the entries of the logs that one source reads with PlainLog or ContainerLog:
//
//	lines := stream.From(t, "lines", files.Follow(files.ContainerLog(), "/var/log/pods/*/*/*.log"))
//	entries := files.JoinLog(lines, "entries", files.Traces())
//
// It joins the parts of a line, also across a rotation, and the lines that an option joins. Each
// stream of each file is joined by itself, and keeps its order. The last entry of a log is emitted at
// the end of a finished file, or after FollowSource.FlushAfter. Empty entries are left out.
//
// Lines must come straight from the source: filter, map and merge the entries instead. Read and Watch
// join nothing across two files.
//
// The state is in the step name+"-join". The step name fails for each piece of an entry above
// MaxEntry, unless it declares Drop or DeadLetters[LogEntry].
func JoinLog(lines stream.Stream[LogLine], name string, options ...JoinOption) stream.Stream[LogEntry] {
	rules := joinRules{logjoin.DefaultRules()}
	for _, o := range options {
		o(&rules)
	}
	// Isolate allows AssignTime behind the join.
	groups := stream.KeyBy(lines.Isolate(), func(l LogLine) uint8 { return l.Route.Group })
	take := func(j *logjoin.Joiner, _ *stream.Context, l LogLine, out func(LogEntry)) error {
		emit := func(e logjoin.Entry) { out(LogEntry(e)) }
		return j.Take(logjoin.Entry(l.LogEntry), logjoin.Route(l.Route), emit)
	}
	end := func(j *logjoin.Joiner, _ *stream.Context, out func(LogEntry)) error {
		return j.End(func(e logjoin.Entry) { out(LogEntry(e)) })
	}
	joined := stream.Process(name+"-join", func() *logjoin.Joiner { return &logjoin.Joiner{Rules: rules.of} },
		stream.OnKeyed(groups, take), stream.OnEnd(end))
	return stream.TryMap(joined, name, func(_ context.Context, e LogEntry) (LogEntry, error) {
		if e.Oversize {
			return e, fmt.Errorf("%s:%d: the entry has more than %d bytes, which is MaxEntry: raise it, or, to go on without such entries, declare DeadLetters[files.LogEntry] or Drop on the result of JoinLog",
				e.File, e.Line, rules.of.MaxEntry)
		}
		return e, nil
	})
}

// A JoinOption is a setting of JoinLog. A line continues an entry if any option says so.
type JoinOption func(*joinRules)

type joinRules struct{ of logjoin.Rules }

// BeginsWith joins a line to the entry before it unless it matches a regular expression, such as `^\d{4}-`.
func BeginsWith(pattern string) JoinOption { return byPattern("BeginsWith", pattern, false) }

// ContinuesWith joins a line to the entry before it if it matches a regular expression, such as `^\s`.
func ContinuesWith(pattern string) JoinOption { return byPattern("ContinuesWith", pattern, true) }

func byPattern(option, pattern string, matches bool) JoinOption {
	return func(r *joinRules) { r.of.AddPattern(option, pattern, matches) }
}

// Traces joins indented and empty lines to the entry before them, and the other lines of the stack
// traces of Java, Python and Go. It goes by their looks; BeginsWith is exact where entries begin alike.
func Traces() JoinOption { return func(r *joinRules) { r.of.AddTraces() } }

// MaxEntry sets the longest entry in bytes; 4 MiB by default, and 16 MiB at most.
func MaxEntry(n int) JoinOption { return func(r *joinRules) { r.of.SetMaxEntry(n) } }

// DecodeLog decodes the text of each entry with a format, as for programs that log JSON. If enrich is
// not nil, it is called with each value and its entry. An entry that cannot be decoded fails the
// topology, unless the step declares Drop or DeadLetters[LogEntry].
func DecodeLog[T any](entries stream.Stream[LogEntry], name string, f format.Format[T], enrich func(v *T, e LogEntry)) stream.Stream[T] {
	take := func(d *entryDecoder[T], c *stream.Context, e LogEntry, out func(T)) error {
		var zero T
		d.value, d.text = zero, append(d.text[:0], e.Text...)
		if err := d.decoder.Decode(c.Done(), d.text, &d.value); err != nil {
			return fmt.Errorf("%s:%d: %w", e.File, e.Line, err)
		}
		if enrich != nil {
			enrich(&d.value, e)
		}
		out(d.value)
		return nil
	}
	return stream.Process(name, func() *entryDecoder[T] { return &entryDecoder[T]{format: f} }, stream.On(entries, take))
}

type entryDecoder[T any] struct {
	format  format.Format[T]
	decoder format.Decoder[T]
	text    []byte
	value   T
}

func (d *entryDecoder[T]) Open(*stream.Context) (err error) {
	if d.format == nil {
		return bolt.Permanent(errors.New("DecodeLog was given no format"))
	}
	d.decoder, err = d.format.NewDecoder()
	return fsys.Final(err)
}
