package askback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/task/unsaved"
	"github.com/askback/askback/internal/transport/natschan"
)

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
	e := Event{Kind: StoreBack, Connection: "store"}
	if err != nil {
		e = Event{Kind: StoreFailed, Connection: "store", Err: err}
		r.opt.log.Warn(e.String())
	} else {
		r.opt.log.Info(e.String())
	}
	r.note(cluster.Event{Kind: cluster.StoreFull, Text: e.String()})
	if r.opt.onEvent != nil {
		r.opt.onEvent(e)
	}
}

// onUnsaved reports a field of an operator that no snapshot holds, once for all its tasks and incarnations.
func (r *run) onUnsaved(operator string, f unsaved.Finding) {
	r.mu.Lock()
	key := operator + "\x00" + f.Step + "\x00" + f.Field
	known := r.unsaved[key]
	if r.unsaved == nil {
		r.unsaved = make(map[string]bool)
	}
	r.unsaved[key] = true
	r.mu.Unlock()
	if known {
		return
	}
	r.tell(slog.LevelWarn, Event{Kind: UnsavedState, Connection: operator, Err: errors.New(f.String())})
}

func (r *run) onNotice(level slog.Level, source, text string) {
	r.tell(level, Event{Kind: Notice, Connection: source, Err: errors.New(text)})
}

// tell logs an event, and reports it.
func (r *run) tell(level slog.Level, e Event) {
	r.opt.log.Log(context.Background(), level, e.String())
	if r.opt.onEvent != nil {
		r.opt.onEvent(e)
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
	r.opt.log.Log(context.Background(), level, "connection "+e.Kind.String(), attrs...)
	if r.opt.onEvent != nil {
		r.opt.onEvent(event(e))
	}
}
