package nimbus

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// Bounds of a request in bytes.
const (
	maxSubmit  = 8 << 20 // the server's max_payload is less
	maxRequest = 64 << 10
)

// serve begins to answer requests. The returned function ends it.
//
// There is no queue group, for only the leader subscribes. A paused leader is still a subscriber, and must not receive a part
// of the requests in place of its successor.
func (t *term) serve() (stop func(), err error) {
	service, err := micro.AddService(t.nc, micro.Config{
		Name: "askback-nimbus", Version: cluster.Runtime + ".0.0", Description: "leads an Askback cluster",
		Metadata:           map[string]string{"name": t.cfg.Name, "prefix": string(t.subjects), "epoch": strconv.FormatUint(t.bucket.Epoch(), 10)},
		QueueGroupDisabled: true,
	})
	if err != nil {
		return nil, fmt.Errorf("serve: %w", err)
	}
	stop = func() { _ = service.Stop() }
	for _, e := range t.endpoints() {
		if err := service.AddEndpoint(e.name, e.handler, micro.WithEndpointSubject(e.subject)); err != nil {
			stop()
			return nil, fmt.Errorf("serve %s: %w", e.name, err)
		}
	}
	return stop, nil
}

// An endpoint is the subject and the handler of one kind of request.
type endpoint struct {
	name, subject string
	handler       micro.Handler
}

func (t *term) endpoints() []endpoint {
	anybody := ""
	if !t.cfg.Trust.Open() {
		anybody = "*"
	}
	user := func(role cluster.Role, verb string, h micro.Handler) endpoint {
		return endpoint{verb, t.subjects.UserAPI(role, verb, anybody), h}
	}
	return []endpoint{
		user(cluster.Operate, cluster.VerbSubmit, handle(t, maxSubmit, t.submit)),
		user(cluster.Operate, cluster.VerbKill, handle(t, maxRequest, byLoop(t.Kill))),
		user(cluster.Operate, cluster.VerbActivate, handle(t, maxRequest, answering(t.activate))),
		user(cluster.Operate, cluster.VerbDeactivate, handle(t, maxRequest, answering(t.deactivate))),
		user(cluster.Operate, cluster.VerbRebalance, handle(t, maxRequest, t.rebalance)),
		user(cluster.Operate, cluster.VerbSteps, handle(t, maxRequest, t.listSteps)),
		user(cluster.Operate, cluster.VerbSavepoint, handle(t, maxRequest, byLoop(t.Savepoint))),
		user(cluster.Operate, cluster.VerbRollback, handle(t, maxRequest, byLoop(t.Rollback))),
		user(cluster.Operate, cluster.VerbScrub, handle(t, maxRequest, byLoop(t.Scrub))),
		user(cluster.Operate, cluster.VerbRestore, handle(t, maxRequest, byLoop(t.Restore))),
		user(cluster.Operate, cluster.VerbSecret, handle(t, maxSubmit, answering(t.secret))),
		user(cluster.Operate, cluster.VerbAdopt, handle(t, maxRequest, answering(t.adopt))),
		user(cluster.Operate, cluster.VerbRestart, handle(t, maxRequest, t.restart)),
		user(cluster.Operate, cluster.VerbSkip, handle(t, maxRequest, byLoop(t.Skip))),
		user(cluster.Operate, cluster.VerbLevel, handle(t, maxRequest, byLoop(t.Level))),
		user(cluster.Operate, cluster.VerbTaskLog, handle(t, maxRequest, t.taskLog)),
		user(cluster.Operate, cluster.VerbProfile, handle(t, maxRequest, relay[cluster.ProfileReply](t, cluster.VerbProfile))),
		user(cluster.Operate, cluster.VerbKeys, handle(t, maxRequest, t.keys)),
		user(cluster.Operate, cluster.VerbState, handle(t, maxRequest, t.state)),
		user(cluster.Operate, cluster.VerbMirror, handle(t, maxRequest, t.mirror)),
		user(cluster.Operate, cluster.VerbReadLog, handle(t, maxRequest, t.readLog)),
		user(cluster.Operate, cluster.VerbReadSavepoint, handle(t, maxRequest, t.readSavepoint)),
		user(cluster.Operate, cluster.VerbWriteSavepoint, handle(t, maxSubmit, t.writeSavepoint)),
		user(cluster.Operate, cluster.VerbEndSavepoint, handle(t, maxRequest, byLoop(t.EndSavepoint))),
		user(cluster.Operate, cluster.VerbDropSavepoint, handle(t, maxRequest, t.dropSavepoint)),
		user(cluster.View, cluster.VerbList, handle(t, maxRequest, answering(t.list))),
		user(cluster.View, cluster.VerbDescribe, handle(t, maxRequest, answering(t.describe))),
		user(cluster.View, cluster.VerbExplain, handle(t, maxRequest, t.explain)),
		user(cluster.Operate, cluster.VerbPrograms, handle(t, maxRequest, t.programs)),
		user(cluster.Operate, cluster.VerbDrainHost, handle(t, maxRequest, byLoop(t.DrainHost))),
		user(cluster.Admin, cluster.VerbRemove, handle(t, maxRequest, answering(t.remove))),
		{"host-" + cluster.VerbJoin, t.subjects.HostAPI("*", cluster.VerbJoin), handle(t, maxRequest, answering(t.join))},
		{"host-" + cluster.VerbLogin, t.subjects.HostAPI("*", cluster.VerbLogin), handle(t, maxRequest, answering(t.login))},
		{"host-" + cluster.VerbOffer, t.subjects.HostAPI("*", cluster.VerbOffer), handle(t, maxRequest, answering(t.offer))},
		{"worker-" + cluster.VerbRenew, t.subjects.WorkerAPIs(cluster.VerbRenew), handle(t, maxRequest, answering(t.renew))},
		{"worker-" + cluster.VerbJournal, t.subjects.WorkerAPIs(cluster.VerbJournal), handle(t, maxRequest, t.journal)},
	}
}

// A sender is the part of a subject that names the sender: a supervisor; instance, supervisor and slot of a worker; or the public key
// of a user, followed by its name. The server lets no other client publish there.
type sender []string

// key returns the public key of a user; "" in an open cluster.
func (s sender) key() string { return s[0] }

// name returns the name of a user, or its public key; "" in an open cluster.
func (s sender) name() string { return s[1] }

// senderOf returns the sender of a request on "P.api.host.S.verb", "P.api.worker.I.S.N.verb", or "P.api.role.verb" with the key
// of the user behind it.
func (t *term) senderOf(req micro.Request) sender {
	parts := strings.Split(req.Subject(), ".")
	if parts[2] == "host" || isWorker(req.Subject()) {
		return parts[3 : len(parts)-1]
	}
	if len(parts) < 5 {
		return sender{"", ""}
	}
	key := parts[4]
	name, expires := t.cfg.Trust.User(key, req.Headers().Get(natscluster.UserHeader))
	if !expires.IsZero() {
		t.expiries.noteUser(key, cluster.Expiry{Kind: cluster.OfCredentials, Name: "user " + name, At: expires})
	}
	return sender{key, name}
}

// isWorker reports whether the subject of a request is that of a worker.
func isWorker(subject string) bool { return strings.Split(subject, ".")[2] == "worker" }

// A reply is the address of an answer. It does not use micro.Request, which belongs to its handler's goroutine, for the loop
// answers later.
type reply struct {
	nc  *nats.Conn
	to  string // "": no answer is expected
	log *zap.Logger
	// withholds is set for a user who may not read private text.
	withholds bool
}

// send answers with a value, or with an error.
func (r reply) send(value any, err error) {
	if err == nil {
		value, err = readable(value, r.withholds)
	}
	if err != nil {
		err = readableError(err, r.withholds)
	}
	if err := natscluster.Reply(r.nc, r.to, value, err); err != nil {
		r.log.Warn("an answer was not sent", zap.Error(err))
	}
}

// forged reports whether a request misuses nimbus: the server does not check its reply subject, and nimbus may publish
// where the sender may not. Or JetStream has sent the request from a stream.
func forged(req micro.Request) bool {
	return req.Reply() != "" && !natscluster.ValidReply(req.Reply()) || natscluster.FromStream(&nats.Msg{Header: nats.Header(req.Headers())})
}

// A decision is made by the loop. It returns a refusal, or else sees to the reply, now or later.
type decision[Q any] = func(ctx context.Context, who sender, q *Q, r reply) error

// handle returns a handler that decodes a request and enqueues its decision.
func handle[Q any](t *term, most int, decide decision[Q]) micro.Handler {
	return micro.HandlerFunc(func(req micro.Request) {
		if forged(req) {
			t.log.Warn("request dropped: its sender may not publish on its reply subject", zap.String("on", req.Subject()), zap.String("reply", req.Reply()))
			return
		}
		r := reply{nc: t.nc, to: req.Reply(), log: t.log}
		who, lane := t.senderOf(req), ""
		if strings.HasPrefix(req.Subject(), t.subjects.API(cluster.View, "")) {
			r.withholds = !t.cfg.Trust.ReadsState(who.key(), req.Headers().Get(natscluster.UserHeader))
		}
		other := natscluster.OtherRuntime("this command", nats.Header(req.Headers()), "nimbus")
		if len(who) == 2 && other != nil { // a supervisor is refused when it joins, and so gets no workers
			r.send(nil, other)
			return
		}
		q := new(Q)
		if err := read(req.Data(), most, q); err != nil {
			r.send(nil, err)
			return
		}
		if len(who) == 2 && t.cfg.Trust.IsRevoked(who.key()) { // its server has not taken the revocation over yet
			r.send(nil, cluster.CodeConflict.Errorf("the credentials of %s are revoked", who.name()))
			return
		}
		if isWorker(req.Subject()) {
			lane = req.Subject()
		}
		if !t.lanes.enter(lane) {
			r.send(nil, loop.ErrBusy)
			return
		}
		do := func(ctx context.Context) {
			t.lanes.leave(lane)
			if ctx.Err() != nil {
				r.send(nil, cluster.ErrOver)
				return
			}
			if len(who) == 2 {
				ctx = loop.WithUser(ctx, who.name())
			}
			if err := decide(ctx, who, q, r); err != nil {
				r.send(nil, err)
			}
		}
		if err := t.enqueue(do); err != nil {
			t.lanes.leave(lane)
			r.send(nil, err)
		}
	})
}

// answering makes a decision that answers at once.
func answering[Q, A any](decide func(ctx context.Context, who sender, q *Q) (A, error)) decision[Q] {
	return func(ctx context.Context, who sender, q *Q, r reply) error {
		r.send(decide(ctx, who, q))
		return nil
	}
}

// byLoop is answering for a method of the loop, which finds the user in its context.
func byLoop[Q, A any](decide func(context.Context, *Q) (A, error)) decision[Q] {
	return answering(func(ctx context.Context, _ sender, q *Q) (A, error) { return decide(ctx, q) })
}

// read reads one JSON value of bounded size. Empty data is the zero value.
func read(data []byte, most int, into any) error {
	if len(data) > most {
		return &cluster.RequestError{Code: cluster.CodeBadRequest, Text: fmt.Sprintf("the request has %d bytes, at most %d are read", len(data), most)}
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil
	}
	if err := json.Unmarshal(data, into); err != nil {
		return &cluster.RequestError{Code: cluster.CodeBadRequest, Text: fmt.Sprintf("the request cannot be read: %.200s", err.Error())}
	}
	return nil
}

// requestTimeout bounds requests of nimbus to workers and to NATS on behalf of a request.
const requestTimeout = 2 * time.Second
