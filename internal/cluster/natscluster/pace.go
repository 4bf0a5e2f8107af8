package natscluster

import (
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
)

// A pace watches how soon the bucket answers, and takes a slow server out of the route: a server that is far away, overloaded
// or full stays the leader of a stream as long as the others receive its heartbeats. One goroutine uses a pace.
//
// After a late answer it requests the route. If a later request is late too, one of the two servers of that route is slow.
// A pace outlasts campaigns and terms, since a slow server can end each of them before that is known.
type pace struct {
	b     *Bucket
	limit time.Duration // an answer that takes longer is late

	lateWrite time.Time // when the last write was found to be late

	since time.Time             // when the first of the late requests in a row was sent; zero: the last answer was in time
	sub   *nats.Subscription    // for routes, while answers are late
	route atomic.Pointer[route] // the first one since then, or since the last remedy
	tried route                 // the route of the last remedy, if that only changed the leader
	next  time.Time             // of the next remedy: not before
	wait  time.Duration         // between two remedies, which doubles: all servers may be slow
}

// A route names the servers that a request to the bucket passes.
type route struct {
	own, leader string
	followers   []string // the other servers of the stream that are up
	seen        time.Time
}

const (
	maxPaceWait = time.Minute
	noRouteFor  = 12 // limits without a route, after which the own server is taken to be cut off
	noWriteFor  = 24 // limits without a late write, after which a read in time ends a row of late answers
	firstWait   = 3  // limits between the first two remedies
	vacantWait  = 18 // most limits between two remedies while no nimbus leads
)

func newPace(b *Bucket, ttl time.Duration) *pace {
	return &pace{b: b, limit: ttl / 6}
}

// noteWrite notes the outcome of a write that was sent at a moment.
func (p *pace) noteWrite(sent time.Time, err error) {
	if !p.late(sent, err) {
		p.rest()
		return
	}
	p.lateWrite = time.Now()
	p.noteLate(sent)
}

// noteRead notes the outcome of a read. One that is in time says nothing about writes: a leader that is far from its
// followers answers its own clients' reads at once.
func (p *pace) noteRead(sent time.Time, err error) {
	switch {
	case p.late(sent, err):
		p.noteLate(sent)
	case time.Since(p.lateWrite) > noWriteFor*p.limit:
		p.rest()
	}
}

func (p *pace) late(sent time.Time, err error) bool {
	return errors.Is(err, cluster.ErrUnknown) || time.Since(sent) > p.limit
}

// noteLate takes the next step towards a remedy.
func (p *pace) noteLate(sent time.Time) {
	if time.Since(p.next) > maxPaceWait { // the trouble that the last remedies were for is over
		p.tried = route{}
		p.wait = firstWait * p.limit
	}
	if p.since.IsZero() {
		p.since = sent
		p.route.Store(nil)
	}
	switch r := p.route.Load(); {
	case time.Now().Before(p.next):
	case r == nil && time.Since(p.since) > noRouteFor*p.limit && time.Since(p.next) > noRouteFor*p.limit:
		p.apply(remedy{reconnect: true})
	case r == nil:
		p.requestRoute()
	case sent.After(r.seen):
		do := r.remedy(p.tried)
		if p.tried = *r; do.reconnect { // there may be no other server to connect to: the next remedy is another leader
			p.tried = route{}
		}
		p.apply(do)
	}
}

// noteVacancy notes that no nimbus leads, and shortens the wait for the next remedy. A remedy then disturbs no term,
// and the last one may be the cause: a passing delay on a good route can hand the stream back to the slow server.
func (p *pace) noteVacancy() {
	p.wait = min(p.wait, vacantWait*p.limit)
	if latest := time.Now().Add(p.wait); p.next.After(latest) {
		p.next = latest
	}
}

// rest ends a row of late answers. The last remedy has helped, if there was one.
func (p *pace) rest() {
	p.tried = route{}
	p.since = time.Time{}
	p.lateWrite = time.Time{}
	p.forgetRoute()
}

// forgetRoute drops the route, and those that are on their way.
func (p *pace) forgetRoute() {
	if p.sub != nil {
		_ = p.sub.Unsubscribe()
		p.sub = nil
	}
	p.route.Store(nil)
}

// requestRoute does not wait for the answer, which would delay the renewal of the lease.
func (p *pace) requestRoute() {
	nc := p.b.nc
	if p.sub == nil {
		var err error
		if p.sub, err = nc.Subscribe(nc.NewInbox(), p.onRoute); err != nil {
			return
		}
	}
	_ = nc.PublishRequest("$JS.API.STREAM.INFO."+p.b.stream(), p.sub.Subject, nil) // the next late answer repeats it
}

// onRoute runs on the goroutine of the subscription.
func (p *pace) onRoute(m *nats.Msg) {
	var info struct{ Cluster jetstream.ClusterInfo }
	if json.Unmarshal(m.Data, &info) != nil || info.Cluster.Leader == "" {
		return
	}
	r := &route{own: p.b.nc.ConnectedServerName(), leader: info.Cluster.Leader, seen: time.Now()}
	for _, peer := range info.Cluster.Replicas {
		if peer != nil && !peer.Offline {
			r.followers = append(r.followers, peer.Name)
		}
	}
	p.route.CompareAndSwap(nil, r)
}

// A remedy changes a route.
type remedy struct {
	leader    string // the server that is to lead the stream; "": the leader stays
	reconnect bool   // to another server
}

// remedy returns the remedy for a slow route. Before is the route that was slow before it. The successor is always named, and is
// no server of the route if there is another: left to itself, NATS elects the slow server as readily as any.
func (r *route) remedy(before route) remedy {
	switch {
	case len(r.followers) == 0:
		return remedy{reconnect: r.own != r.leader}
	case r.own == r.leader:
		return remedy{leader: r.followers[0], reconnect: true}
	case r.own == before.own: // another leader has not helped
		return remedy{reconnect: true}
	}
	third := slices.IndexFunc(r.followers, func(name string) bool { return name != r.own })
	return remedy{leader: r.followers[max(third, 0)]}
}

// apply applies a remedy. The next answers show its effect.
func (p *pace) apply(r remedy) {
	p.forgetRoute()
	p.next, p.wait = time.Now().Add(p.wait), min(2*p.wait, maxPaceWait)
	nc := p.b.nc
	if r.leader != "" {
		request, _ := json.Marshal(map[string]any{"placement": map[string]string{"preferred": r.leader}})
		_ = nc.PublishRequest("$JS.API.STREAM.LEADER.STEPDOWN."+p.b.stream(), nc.NewInbox(), request)
	}
	if r.reconnect {
		_ = nc.ForceReconnect() // it sends the request first
	}
}

// silent returns for how long no answer has come in time.
func (p *pace) silent() time.Duration { return since(p.since) }
