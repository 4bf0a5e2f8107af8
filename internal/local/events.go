package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/transport/natschan"
)

// An Event is something that a run tells its user.
type Event struct {
	Kind   EventKind
	Source string // "store", "log", "state", or the name of an operator or a connection
	Err    error  // may be nil
}

// An EventKind is the askback.EventKind of the same name and number.
type EventKind uint8

// The kinds that follow those of connections.
const (
	StoreFailed = EventKind(natschan.Closed) + 1 + iota
	StoreBack
	Undrained
	Notice
	StateMoves
	Saved
	NotSaved
)

var eventNames = map[EventKind]string{
	StoreFailed: "failed", StoreBack: "takes writes again", Undrained: "not drained",
	Notice: "notice", StateMoves: "moves", Saved: "saved", NotSaved: "not saved",
}

func (k EventKind) String() string { return cmp.Or(eventNames[k], natschan.EventKind(k).String()) }

// String returns the event as a line for logs.
func (e Event) String() string {
	if e.Err == nil {
		return e.Source + ": " + e.Kind.String()
	}
	return fmt.Sprintf("%s: %s: %v", e.Source, e.Kind, e.Err)
}

// onStore reports that the store of the server in this process takes no writes, and why, or that it takes them again.
func (r *run) onStore(err error) {
	if err != nil {
		err = fmt.Errorf("%w; make room there or remove the cause, and the run goes on by itself", err)
	}
	r.mu.Lock()
	if r.store == nil { // else only the reason has changed
		r.storeSince = time.Now()
	}
	r.store = err
	r.mu.Unlock()
	level, e := slog.LevelInfo, Event{Kind: StoreBack, Source: "store", Err: err}
	if err != nil {
		level, e.Kind = slog.LevelWarn, StoreFailed
	}
	r.note(cluster.Event{Kind: cluster.StoreFull, Text: e.String()})
	r.tell(level, e)
}

func (r *run) onNotice(level slog.Level, source, text string) {
	notice := errors.New(text)
	if level >= slog.LevelWarn {
		notice = Classify(notice, ErrWarning)
	}
	r.tell(level, Event{Kind: Notice, Source: source, Err: notice})
}

// rivalError ends a run whose claim has missed another run of the same name.
func rivalError(topology string, rival natschan.Claimant) error {
	return fmt.Errorf("askback: process %d on host %s runs topology %q too, and the two would share one log: "+
		"stop that process, and start only one", rival.PID, rival.Host, topology)
}

// ErrWarning is the class of a Notice that warns, and does not just inform.
var ErrWarning = errors.New("warning")

// tell logs an event, and reports it.
func (r *run) tell(level slog.Level, e Event) {
	r.opt.Log.Log(context.Background(), level, terminal.Line(withhold.Passwords(e.String())))
	if r.opt.OnEvent != nil {
		r.opt.OnEvent(e)
	}
}

func (r *run) onEvent(e natschan.Event) {
	if r.closing.Load() {
		return // the run itself ends the connections
	}
	level, attrs := slog.LevelWarn, []any{"connection", e.Conn}
	if e.Err != nil {
		attrs = append(attrs, "error", e.Err)
	}
	if e.Kind == natschan.Reconnected {
		level = slog.LevelInfo
	}
	r.opt.Log.Log(context.Background(), level, "connection "+e.Kind.String(), attrs...)
	if r.opt.OnEvent != nil {
		r.opt.OnEvent(Event{EventKind(e.Kind), e.Conn, e.Err})
	}
}
