package supervisor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/natscheck"
)

// sendHeartbeats publishes the state of the supervisor and its workers, every cluster.HeartbeatEvery, until ctx ends.
func (s *Supervisor) sendHeartbeats(ctx context.Context) {
	for {
		next := time.After(beat.Within(cluster.HeartbeatEvery))
		s.shareAuthority()
		text, err := json.Marshal(s.heartbeat())
		if err == nil {
			err = s.nc.Publish(s.subjects.HostHeartbeat(s.cfg.Name), text) // the next one repeats it
		}
		if err == nil {
			answered, cancel := context.WithTimeout(ctx, cluster.HeartbeatEvery)
			err = s.nc.FlushWithContext(answered)
			cancel()
		}
		if err == nil && s.pulse.Answered(time.Now()) {
			s.registerAgain()
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		}
	}
}

// sendKeepalives publishes signs of life, every cluster.KeepaliveEvery, until ctx ends. They wait for no answer, as
// heartbeats do.
func (s *Supervisor) sendKeepalives(ctx context.Context) {
	subject, message := s.subjects.HostHeartbeat(s.cfg.Name), cluster.KeepaliveOf(s.started).Marshal()
	beat.Each(ctx, func() { _ = s.nc.Publish(subject, message) }) // the next one repeats it
}

func (s *Supervisor) heartbeat() *cluster.HostHeartbeat {
	b := &cluster.HostHeartbeat{
		Name: s.cfg.Name, Runtime: cluster.Runtime, Started: s.started, Workers: []cluster.Process{},
		SecretsKeys: s.keys.secretsKeys(), Expiries: s.Expiries(),
	}
	for _, w := range s.workers() {
		b.Workers = append(b.Workers, *w.Process)
	}
	return b
}

// Expiries returns the ends of the supervisor's own files.
func (s *Supervisor) Expiries() []cluster.Expiry {
	if s.cfg.Expiries == nil {
		return nil
	}
	return s.cfg.Expiries()
}

// workers returns the state of all slots that are in use, sorted.
func (s *Supervisor) workers() (all []cluster.WorkerStatus) {
	for _, m := range s.all() {
		all = append(all, *m.status.Load())
	}
	slices.SortFunc(all, func(a, b cluster.WorkerStatus) int {
		return cmp.Or(cmp.Compare(a.Slot.Number, b.Slot.Number), cmp.Compare(a.Slot.Instance, b.Slot.Instance))
	})
	return all
}

// onHeartbeat passes a worker's heartbeat on. The subject names the slot; no other worker may publish there. The slot's
// own worker manager reads it, so that a worker that floods its heartbeats delays no other.
func (s *Supervisor) onHeartbeat(m *nats.Msg) {
	if _, keepalive := cluster.ParseKeepalive(m.Data); keepalive {
		return // it is for nimbus
	}
	if w := s.manager(s.subjects.SlotOf(m.Subject)); w != nil && !natscluster.FromStream(m) {
		sendLatest(w.heartbeats, m)
	}
}

const (
	joinEvery = 30 * time.Second // for a bucket that was lost
	joinAgain = time.Second      // after a refusal

	// joinTimeout is how long the request is repeated before the reason is logged. A nimbus that takes over needs less.
	joinTimeout = 4 * time.Second
)

// join registers this host with nimbus, now and again, until ctx ends. A host that has joined from here before need not
// wait for the answer: earlier decisions for it count, with or without a nimbus.
func (s *Supervisor) join(ctx context.Context) {
	admitted := s.dir.joined(s.cfg.Name)
	if admitted {
		close(s.joined)
	}
	host := cluster.Host{
		Name: s.cfg.Name, Slots: s.cfg.Slots, CPU: s.cfg.CPU, Memory: s.cfg.Memory, Tags: s.cfg.Tags,
		Runtime: cluster.Runtime, Build: build.Current(), Joined: s.started, Started: s.started,
	}
	for reason := ""; ctx.Err() == nil; {
		pause := joinEvery
		limited, cancel := context.WithTimeout(ctx, joinTimeout)
		reply, err := natscluster.Request[cluster.JoinReply](limited, s.nc, s.subjects.HostAPI(s.cfg.Name, cluster.VerbJoin), host)
		cancel()
		s.probed.answer.Store(&err)
		switch {
		case err == nil:
			reason = ""
			if s.cfg.Detection == 0 && reply.Detection > 0 {
				s.detects.Store(int64(reply.Detection))
			}
			if !admitted {
				admitted = true
				s.cfg.Log.Info("joined")
				if err := s.dir.setJoined(s.cfg.Name); err != nil {
					s.cfg.Log.Warn("that this host has joined cannot be written down", zap.Error(err))
				}
				close(s.joined)
			}
		case cluster.CodeOf(err) != "":
			s.cfg.Log.Error("nimbus refuses this supervisor", zap.Error(err))
			pause = joinAgain
		case errors.Is(err, nats.ErrConnectionClosed):
			return
		default:
			pause = joinAgain
			reason = s.complain(ctx, err, reason)
		}
		select {
		case <-ctx.Done():
		case <-s.rejoin:
		case <-time.After(pause):
		}
	}
}

// complain logs why this host has not joined: it cannot connect, no nimbus answers, or NATS lacks what the cluster needs. A reason
// is logged once in a row; the last one is given and returned.
func (s *Supervisor) complain(ctx context.Context, err error, last string) string {
	what := "no nimbus answers this supervisor, waiting"
	if !s.nc.IsConnected() {
		what, err = "no NATS server that can be used, waiting", cmp.Or(s.connectError(), err)
	} else if lack := natscluster.OpenReader(s.nc, s.subjects).Check(ctx); errors.Is(lack, natscheck.ErrNoJetStream) {
		err = lack
	}
	text := err.Error()
	if ctx.Err() == nil && text != last {
		s.cfg.Log.Warn(what, zap.Error(err))
	}
	return text
}

// connectError returns why the last attempt to connect has failed, or nil. The client keeps the error of a handshake or a
// login, and passes that of a dial only to its handler.
func (s *Supervisor) connectError() error {
	err := s.nc.LastError()
	if dial := s.probed.dial.Load(); err == nil && dial != nil {
		err = *dial
	}
	return natscheck.Refusal(s.servers, err)
}
