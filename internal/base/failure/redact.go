package failure

import (
	"context"
	"log/slog"
	"strings"

	"github.com/askback/askback/internal/base/withhold"
)

// A verbose error has a longer text, which quotes values of records.
type verbose interface {
	error
	Verbose() string
}

// A reworded error has another text than the one that it wraps.
type reworded struct {
	text string
	err  error
}

func (r *reworded) Error() string { return r.text }
func (r *reworded) Unwrap() error { return r.err }

type redacted struct{ reworded }

func (r *redacted) Verbose() string { return r.err.Error() }

// Redacted returns err with a text that quotes no values. Reveal brings them back.
func Redacted(err error, text string) error {
	if text == err.Error() {
		return err
	}
	return &redacted{reworded{text, err}}
}

// Redact is Redacted with the text that withhold.Values leaves; nil if err is nil.
func Redact(err error) error {
	if err == nil {
		return nil
	}
	return Redacted(err, withhold.Values(err.Error()))
}

// Reveal returns err with the values that it, and the errors within it, leave out of their texts; nil if err is nil.
// It is for a terminal, and for texts that are part of the job's own data.
func Reveal(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for _, e := range flatten(err) {
		if v, ok := e.(verbose); ok {
			text = strings.Replace(text, v.Error(), v.Verbose(), 1)
		}
	}
	return &reworded{text, err}
}

// Redacting returns a logger that applies withhold.Values to the texts of each entry.
func Redacting(log *slog.Logger) *slog.Logger { return slog.New(redacting{log.Handler()}) }

type redacting struct{ slog.Handler }

func (h redacting) WithAttrs(attrs []slog.Attr) slog.Handler {
	return redacting{h.Handler.WithAttrs(attrs)}
}

func (h redacting) WithGroup(name string) slog.Handler { return redacting{h.Handler.WithGroup(name)} }

func (h redacting) Handle(ctx context.Context, r slog.Record) error {
	open := slog.NewRecord(r.Time, r.Level, withhold.Values(r.Message), r.PC)
	for a := range r.Attrs {
		switch v := a.Value.Any().(type) {
		case string:
			a.Value = slog.StringValue(withhold.Values(v))
		case error:
			a.Value = slog.AnyValue(Redact(v))
		}
		open.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, open)
}
