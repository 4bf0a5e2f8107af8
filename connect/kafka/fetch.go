package kafka

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/internal/base/routine"
)

// A feed carries the records of one partition from one leader to its reader. Any error ends it.
type feed struct {
	id     partitionID
	topic  topicID
	leader leader
	from   *fetcher
	news   chan struct{} // for the reader

	// Only the fetcher uses these.
	next   int64   // the offset to fetch
	end    int64   // see position
	batch  int     // bytes that a fetch must allow for one batch
	growth float64 // by decompression
	served uint64  // the last round that brought records

	// Under the consumer's mu.
	runs         []run
	buffered     int // bytes that the reader has not released; at its share, the feed is not fetched
	progress     progress
	stable, high int64 // the last stable offset and the high watermark
	heard        time.Time
	err          error
}

// progress is where a feed is, once its runs are read.
type progress int

const (
	unknown  progress = iota // the broker has not said lately
	behind                   // there are more committed records
	blocked                  // the next records wait for an open transaction
	caughtUp                 // there are none
)

func (f *feed) fail(err error) {
	if f.err == nil {
		f.err = err
		routine.Wake(f.news)
	}
}

func (f *feed) setProgress(p progress) {
	if f.progress != p {
		f.progress = p
		routine.Wake(f.news)
	}
}

const (
	// The feeds of all tasks of a source share bufferBytes, so that none can keep another from being
	// fetched. While less than that is in use, a feed may exceed its share.
	bufferBytes        = 32 << 20
	minShare, maxShare = 8 << 10, 4 << 20
	maxResponse        = 8 << 20

	minWait, maxWait = 2 * time.Millisecond, 500 * time.Millisecond
	// overdue is how late a response may be until its partitions no longer count as caught up.
	overdue = 500 * time.Millisecond
)

// share returns how many bytes one feed may buffer. The caller holds mu.
func (c *consumer) share() int {
	return min(max(bufferBytes/(c.tasks*max(1, len(c.feeds))), minShare), maxShare)
}

// subscribe has a partition fetched from a position on.
func (c *consumer) subscribe(id partitionID, l leader, at position) *feed {
	c.mu.Lock()
	defer c.mu.Unlock()
	from := c.fetchers[l.broker]
	if from == nil {
		from = &fetcher{consumer: c, broker: l.broker, asked: map[feedKey]ask{}, wake: make(chan struct{}, 1)}
		c.fetchers[l.broker] = from
		c.fetching.Go(from.run)
	}
	f := &feed{id: id, topic: at.Topic, leader: l, from: from, news: cmp.Or(c.news, make(chan struct{}, 1)), next: at.Offset, end: at.End, growth: 1}
	c.feeds[id], from.mine, from.stirred = f, append(from.mine, f), time.Now()
	routine.Wake(from.wake)
	return f
}

func (c *consumer) unsubscribe(f *feed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.fail(context.Canceled)
	c.buffered -= f.buffered
	f.buffered, f.runs = 0, nil
	if c.feeds[f.id] == f {
		delete(c.feeds, f.id)
	}
}

// release gives back bytes that a reader has done with.
func (c *consumer) release(f *feed, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	half := c.share() / 2
	if f.buffered > half && f.buffered-bytes <= half {
		f.from.stirred = time.Now()
	}
	c.buffered -= bytes
	if f.buffered -= bytes; f.buffered <= half {
		routine.Wake(f.from.wake)
	}
}

// A fetcher fetches the feeds of one broker, one request at a time.
type fetcher struct {
	*consumer
	broker int32
	wake   chan struct{}
	round  uint64
	asked  map[feedKey]ask // of the request under way

	// Under mu.
	mine    []*feed
	stirred time.Time // when a feed last came, filled up or got room again
}

// A feedKey is a feed as a response names it: by the topic's id, or before version 13 by its name.
type feedKey struct {
	name      string
	id        topicID
	partition int32
}

type ask struct {
	*feed
	bytes int
}

func (b *fetcher) run() {
	var asks []ask
	for b.ctx.Err() == nil {
		var req *kmsg.FetchRequest
		if req, asks = b.request(asks[:0]); req == nil {
			routine.Await(b.ctx, b.wake) // the loop looks at ctx
			continue
		}
		wait, alarmed := time.Duration(req.MaxWaitMillis)*time.Millisecond, make(chan struct{})
		alarm := time.AfterFunc(wait+overdue, func() {
			defer close(alarmed)
			b.each(asks, func(f *feed) { f.setProgress(unknown) })
		})
		ctx, cancel := context.WithTimeout(b.ctx, wait+2*answerWithin) // it may have to connect first
		resp, err := fetch(ctx, b.client.Broker(int(b.broker)), req)
		cancel()
		if !alarm.Stop() {
			<-alarmed
		}
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			b.each(asks, func(f *feed) { f.fail(err) })
			continue
		}
		b.distribute(resp, asks, int(req.MaxBytes))
	}
}

// fetch sends a request, by the topics' names if one has no id. A cluster that was upgraded in place
// offers fetching by id before it gives its topics ids.
func fetch(ctx context.Context, broker *kgo.Broker, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	var sent kmsg.Request = req
	if slices.ContainsFunc(req.Topics, func(t kmsg.FetchRequestTopic) bool { return t.TopicID == [16]byte{} }) {
		sent = fetchByName{req}
	}
	answer, err := broker.Request(ctx, sent)
	resp, _ := answer.(*kmsg.FetchResponse)
	return resp, err
}

type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

func (b *fetcher) each(asks []ask, do func(*feed)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range asks {
		do(a.feed)
	}
}

// request returns the request for the feeds that have room; nil if none has.
func (b *fetcher) request(asks []ask) (*kmsg.FetchRequest, []ask) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.round++
	b.mine = slices.DeleteFunc(b.mine, func(f *feed) bool { return f.err != nil || f.end >= 0 && f.next >= f.end })
	// A broker fills its response in the order of the request.
	slices.SortStableFunc(b.mine, func(x, y *feed) int { return cmp.Compare(x.served, y.served) })

	// A feed that gets room cannot join a request that waits. So requests wait briefly while that
	// happens, and longer the longer it has not.
	wait, share := min(max(time.Since(b.stirred)/4, minWait), maxWait), b.share()
	req := kmsg.NewPtrFetchRequest()
	for _, f := range b.mine {
		if f.buffered > share/2 {
			if f.progress != behind {
				f.setProgress(unknown)
			}
			continue
		}
		if f.progress == unknown {
			wait = 0
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != f.id.topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: f.id.topic, TopicID: f.topic})
		}
		a := ask{f, max(int(float64(share-f.buffered)/f.growth), f.batch, 1)}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = f.id.number, f.leader.epoch, f.next, int32(a.bytes)
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions, asks = append(t.Partitions, p), append(asks, a)
	}
	if len(asks) == 0 {
		return nil, asks
	}
	req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = committed, 1, int32(wait.Milliseconds())
	req.MaxBytes = int32(min(max(2*maxResponse/(b.tasks*len(b.fetchers)), 1<<20), maxResponse))
	return req, asks
}

// distribute gives each feed its part of a response.
func (b *fetcher) distribute(resp *kmsg.FetchResponse, asks []ask, spare int) {
	key := func(name string, id topicID, partition int32) feedKey {
		if resp.Version >= 13 {
			return feedKey{id: id, partition: partition}
		}
		return feedKey{name: name, partition: partition}
	}
	for _, a := range asks {
		b.asked[key(a.id.topic, a.topic, a.id.number)] = a
	}
	now, response := time.Now(), batchBytes(resp)
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			k := key(t.Topic, t.TopicID, p.Partition)
			a, ok := b.asked[k]
			if !ok {
				continue
			}
			delete(b.asked, k)
			from := a.next
			b.deliver(a.feed, p, response, now)
			// Only the first partition of a response gets a batch that is larger than it asked for.
			if a.next == from && from < p.LastStableOffset && a.bytes <= spare {
				a.batch = min(max(a.batch, 4*a.bytes), maxResponse)
			}
			spare -= len(p.RecordBatches)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.asked { // left out, as by a quota
		if a.progress != behind {
			a.setProgress(unknown)
		}
	}
	clear(b.asked)
}

// batchBytes returns the size of all batches in a response.
func batchBytes(resp *kmsg.FetchResponse) (n int) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			n += len(t.Partitions[i].RecordBatches)
		}
	}
	return n
}

func (b *fetcher) deliver(f *feed, p *kmsg.FetchResponseTopicPartition, response int, now time.Time) {
	var got unpacked
	err := kerr.ErrorForCode(p.ErrorCode)
	if err == nil && len(p.RecordBatches) > 0 {
		b.mu.Lock()
		share := b.share()
		room := max(share, min(bufferBytes/b.tasks-b.buffered, 4*maxShare))
		b.mu.Unlock()
		got, err = unpack(p, f.next, room, response, b.decompressor)
		if f.batch = got.largest; len(got.runs) > 0 {
			f.next, f.served, f.growth = got.runs[len(got.runs)-1].next, b.round, got.growth
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.err != nil {
		return
	}
	if len(got.runs) > 0 {
		f.runs, f.buffered, b.buffered = append(f.runs, got.runs...), f.buffered+got.size, b.buffered+got.size
		if routine.Wake(f.news); f.buffered > b.share()/2 {
			b.stirred = now
		}
	}
	if err != nil {
		f.fail(err)
		return
	}
	if f.stable, f.high, f.heard = p.LastStableOffset, p.HighWatermark, now; f.stable < 0 { // a broker without transactions
		f.stable = f.high
	}
	switch {
	case f.next < f.stable:
		f.setProgress(behind)
	case f.next < f.high:
		f.setProgress(blocked)
	default:
		f.setProgress(caughtUp)
	}
}
