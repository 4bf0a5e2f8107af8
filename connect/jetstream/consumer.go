package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Bounds of what lies between the server and the task. At most there is one pull on its way, one batch in the
// channel and one on each side of it.
const (
	pullMessages = 2048    // or the server's max_request_batch
	pullBytes    = 1 << 20 // grows when a message is larger
	handBytes    = 256 << 10
)

// Delays.
const (
	pullExpires = 2 * time.Second        // an idle reader looks this often how far the stream is
	endExpires  = 100 * time.Millisecond // one with an end does, since no message may come to show it
	heartbeat   = 500 * time.Millisecond // an idle server sends one
	unheard     = 3 * heartbeat          // the server is silent: ask it anew
	unusedFor   = 30 * time.Second       // the server removes a consumer that is not asked for so long
)

// Errors that require another consumer.
var (
	errSilent = errors.New("it is silent")
	errHole   = errors.New("a message was lost on its way")
	errStatus = errors.New("the pull was refused")
	errBehind = errors.New("the replica that delivers lacks messages of the leader")
	errOther  = errors.New("the stream needs another consumer now")
)

// A consumer is JetStream's, together with the subscription to which it delivers.
type consumer struct {
	*reader
	name    string
	server  *jetstream.ClusterInfo // where it lives
	made    time.Time
	filters []string // that the server applies; see filterable
	most    int      // messages of one pull
	sub     *nats.Subscription
	inbox   chan *nats.Msg
	count   uint64 // messages that it has delivered

	// Invariant: each sequence number from next to seen was delivered, is accounted for by lacks, or waits for explain.
	seen     uint64
	holes    uint64 // how many of the span's holes lie up to seen
	gathered []message
	size     int // of what is gathered

	sparse      bool   // the stream is a mirror with a filter: it has holes for what it leaves out
	unexplained uint64 // the first sequence number that waits for explain; 0: none
	awaited     uint64 // a message that the leader has and that was not delivered
	awaitedAt   time.Time
	endings     endings
	cancels     bool // Purge would cancel the schedules that it selects

	onDisk  bool      // see mayHideDamage
	backlog bool      // it has no filters only because it began with a backlog; see damage.go
	current time.Time // it has seen all that the stream had then
	goal    uint64    // the stream's last sequence number at goalAt
	goalAt  time.Time
}

// placements is how often a reader tries to get a consumer with filters on the leader. The cluster draws its server by lot.
const placements = 10

// consume makes a consumer that begins at next. If the one before has caught up, what follows is no backlog.
func (r *reader) consume(ctx context.Context, info *jetstream.StreamInfo, caughtUp bool) (*consumer, error) {
	mirror := info.Config.Mirror
	c := &consumer{
		reader: r, seen: r.next - 1, holes: r.passed, made: time.Now(),
		sparse: mirror != nil && (mirror.FilterSubject != "" || len(mirror.SubjectTransforms) > 0),
	}
	c.endings.possible = info.Config.AllowMsgSchedules && r.rules.KnowsSchedules() && !r.gaps
	c.cancels = info.Config.AllowMsgSchedules && r.rules.KnowsSchedules() && r.purges
	c.onDisk = r.mayHideDamage(info)
	c.backlog = c.onDisk && !caughtUp && r.next <= info.State.LastSeq && r.filterable(info)
	c.current, c.goal, c.goalAt = r.looked, info.State.LastSeq, r.looked
	if first := info.State.FirstSeq; first > r.next {
		if err := c.lacks(ctx, first-1); err != nil {
			return nil, err
		}
		if err := c.explain(ctx); err != nil {
			return nil, err
		}
	}
	config := consumerFor(info)
	config.DeliverPolicy, config.OptStartSeq = jetstream.DeliverByStartSequencePolicy, c.seen+1
	for try := 0; c.name == ""; try++ {
		config.FilterSubjects = nil
		if try < placements && !c.backlog && r.filterable(info) {
			config.FilterSubjects = r.subjects
		}
		made, err := r.leader.makeConsumer(ctx, config)
		if err != nil {
			return nil, fmt.Errorf("read stream %s: %w", r.stream, err)
		}
		if len(config.FilterSubjects) > 0 && !r.gaps && !onLeader(made.Cluster, info) {
			r.leader.removeConsumer(made.Name)
			continue
		}
		c.name, c.server, c.filters, c.most = made.Name, made.Cluster, config.FilterSubjects, pullMessages
		if limit := made.Config.MaxRequestBatch; limit > 0 {
			c.most = min(c.most, limit)
		}
	}
	now, err := r.leader.info(ctx)
	if err == nil && !now.Created.Equal(info.Created) { // it was made anew just now
		err = errOther
	}
	if err == nil {
		c.inbox = make(chan *nats.Msg, c.most+64) // a whole pull, and its statuses: never full
		c.sub, err = r.nc.ChanSubscribe(r.nc.NewInbox(), c.inbox)
	}
	if err != nil {
		r.leader.removeConsumer(c.name)
		return nil, fmt.Errorf("read stream %s: %w", r.stream, err)
	}
	return c, nil
}

// consumerFor returns the settings of a consumer that the stream's consumer_limits allow.
func consumerFor(info *jetstream.StreamInfo) jetstream.ConsumerConfig {
	c := jetstream.ConsumerConfig{
		Description: "Askback: a spout reads", AckPolicy: jetstream.AckNonePolicy,
		MemoryStorage: true, Replicas: 1, InactiveThreshold: unusedFor,
	}
	if limit := info.Config.ConsumerLimits.InactiveThreshold; limit > 0 {
		c.InactiveThreshold = min(unusedFor, limit)
	}
	return c
}

func (l *streamLeader) makeConsumer(ctx context.Context, config jetstream.ConsumerConfig) (*jetstream.ConsumerInfo, error) {
	ctx, cancel := forQuestion(ctx)
	defer cancel()
	made, err := l.js.CreateConsumer(ctx, l.Name, config)
	if errors.Is(err, jetstream.ErrMaximumConsumersLimit) {
		return nil, fmt.Errorf("%w: each task needs a consumer: raise max_consumers of the stream or the account", err)
	}
	if err != nil {
		return nil, err
	}
	return made.CachedInfo(), nil
}

// removeConsumer is a courtesy: the server forgets an unused consumer by itself, a little later.
func (l *streamLeader) removeConsumer(name string) {
	if !l.Conn.IsConnected() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	_ = l.js.DeleteConsumer(ctx, l.Name, name)
}

// close ends the subscription and removes the consumer.
func (c *consumer) close() {
	_ = c.sub.Unsubscribe()
	c.leader.removeConsumer(c.name)
}

// ended reports whether the last message has been seen.
func (c *consumer) ended() bool { return c.ends && c.seen >= c.span.end }

// pull requests messages and gathers them. It hands gathered messages over as soon as the task wants them.
func (c *consumer) pull(ctx context.Context) error {
	request := map[string]any{"batch": c.most, "max_bytes": c.bytes, "expires": pullExpires, "idle_heartbeat": heartbeat}
	if c.ends {
		request["expires"], request["idle_heartbeat"] = endExpires, 0
	}
	data, _ := json.Marshal(request)
	if err := c.nc.PublishRequest(c.leader.Subject("CONSUMER.MSG.NEXT")+"."+c.name, c.sub.Subject, data); err != nil {
		return err
	}
	silence := time.NewTimer(unheard)
	defer silence.Stop()
	for got := 0; got < c.most && !c.ended(); {
		m, err := c.receive(ctx, silence)
		if err != nil {
			return err
		}
		if strings.HasPrefix(m.Reply, "$JS.ACK.") {
			if err := c.take(ctx, m); err != nil {
				return err
			}
			got++
			continue
		}
		switch status, why := m.Header.Get("Status"), m.Header.Get("Description"); {
		case status == "100": // heartbeat
		case status == "404" || status == "408": // no more messages for now
			return c.idle(ctx)
		case status == "409" && strings.Contains(why, "Batch Completed"):
			if got > 0 {
				return nil
			} // otherwise it ends the pull before, which was known to be complete
		case status == "409" && strings.Contains(why, "Exceeds MaxBytes"):
			if got == 0 {
				c.bytes *= 2
			}
			return nil
		default:
			return fmt.Errorf("%w: %s %s", errStatus, status, why)
		}
	}
	return nil
}

// receive returns the next message. While there is none it offers the task what is gathered; the longer the task
// is busy, the more that is.
func (c *consumer) receive(ctx context.Context, silence *time.Timer) (*nats.Msg, error) {
	for {
		select {
		case m := <-c.inbox:
			return m, nil
		default:
		}
		var offer chan<- batch
		if c.seen >= c.next && !c.nearFront() {
			if err := c.explain(ctx); err != nil {
				return nil, err
			}
			offer = c.batches
		}
		silence.Reset(unheard)
		select {
		case m := <-c.inbox:
			return m, nil
		case offer <- c.batch():
			c.wake()
			c.handed()
		case <-silence.C:
			return nil, errSilent
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// nearFront reports whether the consumer is to get further ahead of a front that rolls, before it hands anything over.
func (c *consumer) nearFront() bool {
	return c.unbound && c.seen < c.span.base && c.count < pullMessages
}

// take gathers a message.
func (c *consumer) take(ctx context.Context, m *nats.Msg) error {
	about, err := m.Metadata()
	if err != nil {
		return err
	}
	c.count++
	seq, at := about.Sequence.Stream, about.Timestamp.UnixNano()
	switch {
	case about.Sequence.Consumer != c.count:
		return errHole
	case seq <= c.seen: // a replica that is behind still has it, or an older server began earlier than it was asked to
		return nil
	case seq > c.seen+1:
		if err := c.jump(ctx, seq-1); err != nil {
			return err
		}
	}
	if err := c.spareSchedule(m, seq); err != nil {
		return err
	}
	c.seen = seq
	if seq > c.span.witness.seq {
		c.span.witness = stamp{seq, at}
	}
	if (!c.ends || seq <= c.span.end) && at >= c.span.since && (len(c.filters) > 0 || c.selects(m.Subject)) {
		c.gathered = append(c.gathered, message{subject: m.Subject, data: m.Data, header: m.Header, seq: seq, passed: c.holes, time: about.Timestamp})
		c.size += len(m.Data) + len(m.Subject) + 64
	}
	if c.size >= handBytes {
		return c.flush(ctx)
	}
	return nil
}

// flush waits until the task takes what is gathered.
func (c *consumer) flush(ctx context.Context) error {
	if err := c.explain(ctx); err != nil {
		return err
	}
	if err := c.hand(ctx, c.batch()); err != nil {
		return err
	}
	c.handed()
	return nil
}

func (c *consumer) batch() batch {
	return batch{messages: c.gathered, upTo: c.seen, passed: c.holes, span: c.span}
}

// handed begins anew after what was gathered.
func (c *consumer) handed() {
	c.next, c.passed, c.gathered, c.size = c.seen+1, c.holes, nil, 0
	c.unbound = false
	c.heard()
}
