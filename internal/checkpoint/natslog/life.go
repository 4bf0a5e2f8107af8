package natslog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// A Life says where the state in the log of a local run has come from, and how the last run has ended. It is kept
// beside the Label.
//
// When the state moves to another plan, the new tasks write to the same stream, under subjects that have the name of
// their instance. So one update of the metadata replaces the log, and until then the earlier one is whole.
type Life struct {
	// Instance and Job are those of task.Config; "": the state has never moved.
	Instance string `json:"instance,omitempty"`
	Job      string `json:"job,omitempty"`
	// History is that of its savepoints; "": it has had no schedule.
	History string `json:"history,omitempty"`
	// From is the ID of the savepoint file that the state has begun from.
	From string `json:"from,omitempty"`
	// Moved is when the state has last begun from a savepoint; zero: never, or before format 8.
	Moved time.Time `json:"moved,omitzero"`
	// Start is there until each task has a snapshot that a power cut leaves.
	Start *Start `json:"start,omitempty"`
	// Point is the restore point; nil: there is none.
	Point *savepoint.Point `json:"point,omitempty"`
	// Before has earlier ones, newest first, while a power cut may damage it.
	Before []savepoint.Point `json:"before,omitempty"`
	// Spent has the user's choices that have had their effect, each as often as it has.
	Spent []string `json:"spent,omitempty"`
	// Lapsed has those of them that the last start was without.
	Lapsed []string `json:"lapsed,omitempty"`
	// Stuck is set if the last run has failed for a cause that a restore mends.
	Stuck bool `json:"stuck,omitempty"`
	// Cache is set if each program that has written the log had only state that it can get again; see task.IsCache.
	Cache bool `json:"cache,omitempty"`
	// Temporary is set if the last run did not keep its log, so the next one may delete it.
	Temporary bool `json:"temporary,omitempty"`
	// Restored is set if the state has ever begun from a restore.
	Restored bool `json:"restored,omitempty"`
	// Stores has the ID of each store that may exist. It is noted before the store is made.
	Stores []string `json:"stores,omitempty"`
	// Stop is as it was noted. Log.Stopped tells whether it holds.
	Stop Stop `json:"stop,omitzero"`
	// Damage is what the entries have lost; "": nothing. No task may be restored from them then.
	Damage string `json:"damage,omitempty"`
}

// ProvesEntries reports whether the log must have entries: its tasks have had state, and no savepoint is noted from
// which they would begin.
func (l Life) ProvesEntries() bool {
	return l.Start == nil && (l.Point != nil && l.Point.ID != "" || l.Stop.Parting != "")
}

// A Start is a savepoint.Start, with the ID of its store; "": savepoint.Empty.
type Start struct {
	Store       string            `json:"store"`
	Choices     savepoint.Choices `json:"choices,omitzero"`
	Incarnation msgid.Incarnation `json:"incarnation"`
	Flush       bool              `json:"flush,omitempty"` // it has tuples in flight
	Skips       []string          `json:"skips,omitempty"` // those of them that the user has given up
}

// A Stop is a clean end of a run.
type Stop struct {
	Drained  bool `json:"drained,omitempty"`  // nothing is left to replay
	Complete bool `json:"complete,omitempty"` // since the input has ended
	// Parting is the ID of a store with the state of all tasks. Failed is why there is none.
	Parting string `json:"parting,omitempty"`
	Failed  string `json:"failed,omitempty"`
	// At is the position of the log's last entry. A power cut may take entries and leave the metadata, or the other way round.
	At checkpoint.Pos `json:"at,omitempty"`
}

// NotesStops is the first stored format whose logs have a Life.
const NotesStops = 5

const lifeKey = "askback.life"

// Life returns the one that the log was opened with, or has been given since.
func (l *Log) Life() Life {
	l.stream.Lock()
	defer l.stream.Unlock()
	life := l.stream.life
	life.Spent, life.Stores = slices.Clone(life.Spent), slices.Clone(life.Stores)
	return life
}

// Note stores a change of the Life, other than of its Instance. One goroutine at a time calls it.
func (l *Log) Note(ctx context.Context, edit func(*Life)) error {
	life := l.Life()
	was := life.text()
	if edit(&life); life.text() == was {
		return nil
	}
	err := l.updateMetadata(ctx, func(m map[string]string, _ uint64) { life.into(m) })
	if err == nil {
		l.stream.Lock()
		defer l.stream.Unlock()
		l.stream.life = life
	}
	return err
}

// NoteStop notes a stop for the log as it stands. Its tasks must have ended.
func (l *Log) NoteStop(ctx context.Context, stop Stop) (err error) {
	l.probe(ctx) // a question would overtake the last append of a cancelled task, which would then void the note
	if stop.At, err = l.end(ctx); err != nil {
		return err
	}
	return l.Note(ctx, func(life *Life) { life.Stop = stop })
}

// Stopped returns the stop that is noted, or none if the log has gone on or back since.
func (l *Log) Stopped(ctx context.Context) (Stop, error) {
	stop := l.Life().Stop
	if l.Life().Damage != "" { // whoever has noted that has also compared the positions
		return stop, nil
	}
	if stop.At == 0 {
		return Stop{Drained: stop.Drained}, nil
	}
	if at, err := l.end(ctx); err != nil || at != stop.At {
		return Stop{}, err
	}
	return stop, nil
}

// end returns the position of the instance's last entry.
func (l *Log) end(ctx context.Context) (checkpoint.Pos, error) {
	ctx, cancel := context.WithTimeout(ctx, l.opt.Timeout) // the deadline of ctx may be that of a whole run
	defer cancel()
	e, err := l.reading(ctx, jsapi.Query{LastFor: l.root(l.instance) + anyTask})
	if err != nil {
		return 0, l.readError(err)
	}
	return e.Pos, nil
}

// Successor returns an empty log in the same stream, with the plan of the options. Life.Instance must be new, unless
// this log is empty. Whoever opens the stream finds this log until Succeed is called, so nothing may be noted before that.
func (l *Log) Successor(ctx context.Context, life Life) (*Log, error) {
	next := newLog(l.nc, l.js, l.opt)
	next.instance, next.stream.life = life.Instance, life
	return next, next.open(ctx, false)
}

// Succeed makes a Successor the topology's log.
func (l *Log) Succeed(ctx context.Context) error {
	return l.updateMetadata(ctx, func(m map[string]string, _ uint64) {
		l.Label().into(m)
		l.Life().into(m)
		delete(m, beforeKey)
		delete(m, restedKey)
	})
}

// PurgeOthers removes the entries of other instances: of earlier ones, and of successors that have not succeeded.
func (l *Log) PurgeOthers(ctx context.Context) error {
	all, err := l.written(ctx, l.subjects())
	if err != nil {
		return err
	}
	others := map[string]bool{}
	for _, subject := range all {
		switch parts := strings.Split(strings.TrimPrefix(subject, l.root("")), "."); len(parts) {
		case 2:
			others[""] = true
		case 3:
			others[parts[0]] = true
		}
	}
	delete(others, l.instance)
	for instance := range others {
		if err := l.purge(ctx, map[string]any{"filter": l.root(instance) + anyTask}); err != nil {
			return err
		}
	}
	return nil
}

// Empty removes the entries of all instances. Unlike after other purges, a server then keeps none of their bytes in its
// files. No task may run.
func (l *Log) Empty(ctx context.Context) error { return l.purge(ctx, map[string]any{}) }

// anyTask matches each alias in a subject.
const anyTask = "*.*"

// root returns what the subjects of an instance begin with.
func (l *Log) root(instance string) string {
	if instance != "" {
		instance += "."
	}
	return l.opt.Prefix + "." + l.opt.Topology + ".log." + instance
}

// openLife reads the Life from the metadata.
func (l *Log) openLife(metadata map[string]string) error {
	life := &l.stream.life
	if text := metadata[lifeKey]; text != "" && (json.Unmarshal([]byte(text), life) != nil || life.Instance != "" && !msgid.ValidName(life.Instance)) {
		return fmt.Errorf("%w: %s in the metadata of stream %s cannot be read", checkpoint.ErrDamaged, lifeKey, l.name)
	}
	l.instance = life.Instance
	return nil
}

func (life Life) text() string {
	text, _ := json.Marshal(life)
	return string(text)
}

// into replaces the life in metadata.
func (life Life) into(m map[string]string) {
	if m[lifeKey] = life.text(); m[lifeKey] == "{}" {
		delete(m, lifeKey)
	}
}

// Local returns the options that attach to each log of a local run on a server.
func Local(ctx context.Context, nc *nats.Conn) (all []Options, err error) {
	js := jsapi.Client(nc, "")
	list := js.ListStreams(ctx)
	for s := range list.Info() {
		c := s.Config
		topology := TopologyOf(c.Name, c.Subjects)
		if topology != "" && c.Metadata[planKey] != "" && c.Metadata[stored.Key] != "" {
			all = append(all, Options{Prefix: strings.TrimSuffix(c.Name, "-"+topology), Topology: topology, Attach: true})
		}
	}
	if err := list.Err(); err != nil {
		return nil, fmt.Errorf("list the task logs: %w", apiFailure(err))
	}
	return all, nil
}
