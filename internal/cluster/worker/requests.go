package worker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// listen subscribes to the worker's subjects.
func (w *worker) listen() error {
	for verb, f := range map[string]nats.MsgHandler{
		cluster.VerbAssign: w.onAssignment, cluster.VerbCrash: decoded(w, w.onCrash), cluster.VerbSpec: decoded(w, w.onSpec),
		cluster.VerbProfile: decoded(w, w.onProfile), cluster.VerbKeys: decoded(w, w.onKeys), cluster.VerbMirror: decoded(w, w.onMirror),
		cluster.VerbSteps: func(m *nats.Msg) { w.answer(m, w.onSteps) },
		cluster.VerbState: func(m *nats.Msg) { go decoded(w, w.onState)(m) },
	} {
		_, err := w.nc.Subscribe(w.subjects.Worker(w.launch.Slot, verb), func(m *nats.Msg) {
			if !natscluster.FromStream(m) {
				f(m)
			}
		})
		if err != nil {
			return fmt.Errorf("listen for %s: %w", verb, err)
		}
	}
	return nil
}

// decoded returns a handler that answers with what f makes of a request, and refuses one that it
// cannot decode.
func decoded[Request any](w *worker, f func(Request) (any, error)) nats.MsgHandler {
	return func(m *nats.Msg) {
		w.answer(m, func() (any, error) {
			var ask Request
			if json.Unmarshal(m.Data, &ask) != nil {
				return nil, cluster.CodeBadRequest.Errorf("the request is not JSON as it should be")
			}
			return f(ask)
		})
	}
}

func (w *worker) answer(m *nats.Msg, f func() (any, error)) {
	value, err := f()
	_ = natscluster.Reply(w.nc, m.Reply, value, err) // a client without an answer asks again
}

// onAssignment puts an assignment into the mail. The newest of those waiting counts.
func (w *worker) onAssignment(m *nats.Msg) {
	if m.Header.Get(cluster.ChannelsWanted) != "" {
		w.answer(m, w.onChannels)
		return
	}
	o := &cluster.Assignment{}
	if err := json.Unmarshal(m.Data, o); err != nil || o.Instance != w.launch.Slot.Instance {
		w.log.Warn("no order for this worker", zap.String("instance", string(o.Instance)))
		return
	}
	if waits := w.inbox.Load(); waits != nil {
		if waits.Revision > o.Revision {
			return
		}
		o.JWT = cmp.Or(o.JWT, waits.JWT)
	}
	w.inbox.Store(o)
	w.wakeUp()
}

// onCrash ends a task as a crash would.
func (w *worker) onCrash(ask cluster.TaskRequest) (any, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch member := w.members[ask.Task]; {
	case ask.Nonce != "" && w.crashed[ask.Task] == ask.Nonce: // the same request again
		return struct{}{}, nil
	case member == nil:
		return nil, cluster.CodeNotFound.Errorf("task %.80s does not run in worker %s", ask.Task, w.launch.Slot)
	case !member.Kill():
		return nil, cluster.CodeConflict.Errorf("task %s is %s, so there is nothing to end", ask.Task, member.Info().State)
	default:
		w.crashed[ask.Task] = ask.Nonce
		w.endWith(ask.Task, member)
		return struct{}{}, nil
	}
}

// endWith ends the worker if a killed task does not return from its operator in time: only the end of the process ends such a
// call. The supervisor starts the worker again.
func (w *worker) endWith(alias msgid.Alias, m *member) {
	killed := m.Info().Incarnation
	time.AfterFunc(w.stopWait(), func() {
		if c := m.Calling(); m.over() || m.Info().Incarnation != killed || c.For < w.stopWait() {
			return
		}
		err := fmt.Errorf("killed, %s: the process ends, so that the task can start again", m.stuckText())
		w.publish(cluster.Event{Kind: cluster.TaskStuck, Task: alias.String(), Text: status.OneLine(err)})
		routine.Offer(w.abandon, err) // else it ends already
	})
}

// onSpec answers with the program's Spec at other numbers of tasks.
func (w *worker) onSpec(ask cluster.SpecRequest) (any, error) {
	is := &w.launch.Spec
	spec, err := DescribeFor(w.builder.Override(ask.Parallel).Rescale(ask.Rescaled), is.Strategy, configOf(&is.Settings), is.FrameSize, ask.State, ask.Choices)
	if err != nil {
		return nil, cluster.CodeConflict.Errorf("%s", status.OneLine(err))
	}
	spec.Name = is.Name
	return spec, nil
}

// onProfile answers with a profile of this process, or with none while it is being taken.
func (w *worker) onProfile(ask cluster.ProfileRequest) (any, error) {
	data, err := w.profiles.Ask(ask.Nonce, profile.Query{Kind: ask.Kind, Duration: ask.Duration})
	switch {
	case errors.Is(err, profile.ErrQuery):
		return nil, cluster.CodeBadRequest.Errorf("%s", status.OneLine(err))
	case errors.Is(err, profile.ErrBusy):
		return nil, cluster.CodeConflict.Errorf("worker %s: %s", w.launch.Slot, status.OneLine(err))
	case err != nil:
		return nil, cluster.CodeInternal.Errorf("%s", status.OneLine(err))
	default:
		return cluster.ProfileReply{Slot: w.launch.Slot, Profile: data}, nil
	}
}

// onKeys answers with the most frequent keys of a task.
func (w *worker) onKeys(ask cluster.KeysRequest) (any, error) {
	w.mu.Lock()
	member := w.members[ask.Task]
	w.mu.Unlock()
	if member == nil {
		return nil, cluster.CodeNotFound.Errorf("task %.80s does not run in worker %s", ask.Task, w.launch.Slot)
	}
	reply := cluster.KeysReply{Keys: []cluster.HotKey{}}
	keys, of := member.HotKeys(cluster.MostKeys)
	for _, k := range keys {
		reply.Keys = append(reply.Keys, cluster.HotKey(k))
	}
	reply.Sampled = of
	return reply, nil
}

// onChannels answers with the channels of all tasks.
func (w *worker) onChannels() (any, error) {
	all := []cluster.Channel{}
	w.mu.Lock()
	for _, member := range w.members {
		all = append(all, ChannelsOf(member.Executor)...)
	}
	w.mu.Unlock()
	if len(all) > cluster.MaxChannels {
		return nil, cluster.CodeConflict.Errorf("the worker has %d ends of channels, more than %d", len(all), cluster.MaxChannels)
	}
	return all, nil
}

// ChannelsOf returns the channels of a task.
func ChannelsOf(e *executor.Executor) (all []cluster.Channel) {
	e.Channels(func(id msgid.Channel, emitted bool, items msgid.Seq) {
		all = append(all, cluster.Channel{Source: id.Source, Stream: id.Stream, Target: id.Target, Emitted: emitted, Items: uint64(items)})
	})
	return all
}
