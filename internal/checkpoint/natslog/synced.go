package natslog

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// Synced implements checkpoint.Log. Under Power every entry is synced, and so is one up to Options.OnDisk. Any other
// entry is synced when it is in the log, and the server's clock has moved by two sync intervals since the server got
// it: had a power cut taken it, it would not be there. An entry that is known to be younger is not looked for.
func (l *Log) Synced(ctx context.Context, alias msgid.Alias, at checkpoint.Pos) (bool, error) {
	if l.rechecks.precede(alias, at) { // a purge would remove what the recheck looks for
		return false, nil
	}
	if l.sync.always || l.opt.OnDisk != nil && uint64(at) <= l.opt.OnDisk() {
		return true, nil
	}
	if l.sync.young(at) {
		return false, nil
	}
	e, err := l.fromLeader(ctx, jsapi.Query{Seq: uint64(at)})
	if err == nil && e.Pos == 0 { // else a damaged leader would stop all purging
		e, err = l.fromReplicas(ctx, jsapi.Query{Seq: uint64(at)})
	}
	if err != nil {
		return false, l.readError(err)
	}
	if e.Pos != at || e.subject != l.subject(alias) {
		return false, nil
	}
	return l.sync.ripe(e), nil
}

// Settled implements checkpoint.Log. Under Process it looks for entries only if the oldest is three sync intervals old: a
// part of the log that serves no restore then is worth some dozen requests.
func (l *Log) Settled(ctx context.Context, alias msgid.Alias) (checkpoint.Pos, error) {
	last, err := l.confirmed(ctx, alias) // Last may wait for followers, and here an earlier entry will do
	if err != nil || last.Pos == 0 || l.sync.always {
		return last.Pos, err
	}
	next := func(from checkpoint.Pos) (entry, error) {
		e, err := l.fromLeader(ctx, jsapi.Query{Seq: uint64(from), NextFor: l.subject(alias)})
		if err != nil {
			err = l.readError(err)
		}
		return e, err
	}
	oldest, err := next(1)
	if err != nil || oldest.Pos == 0 || l.sync.age(oldest) < 3*l.sync.every() {
		return 0, err
	}
	low, high := oldest.Pos, last.Pos // low is synced, and what is above high is not, or is not there
	for low < high {
		middle := low + (high-low+1)/2
		e, err := next(middle)
		switch {
		case err != nil:
			return 0, err
		case e.Pos != 0 && e.Pos <= high && l.sync.ripe(e):
			low = e.Pos
		default:
			high = middle - 1
		}
	}
	return low, nil
}

// SyncLag returns how long after it was written an entry is synced.
func (l *Log) SyncLag() time.Duration { return SyncLag(l.opt.Durability, l.sync.every()) }

// SyncLag is that of servers with a sync interval; 0: their default.
func SyncLag(d Durability, interval time.Duration) time.Duration {
	if d == Power {
		return 0
	}
	return 2 * cmp.Or(interval, defaultSync)
}

// Epoch implements checkpoint.Log. It changes when the connection was lost, when a request was not answered, and when
// positions are seen to go back, for then the server may have lost power. In a cluster it can miss that another server,
// with the only replica of the stream, lost power while this log was idle; three replicas lose no acknowledged entry unless
// two of them lose power.
func (l *Log) Epoch() uint64 {
	l.sync.mu.Lock()
	defer l.sync.mu.Unlock()
	return l.sync.nc.Stats().Reconnects + l.sync.doubts
}

// syncMarks knows how old some positions of the stream are. Positions are the stream's, so one mark serves all aliases.
type syncMarks struct {
	nc     *nats.Conn
	always bool
	now    func() time.Time
	given  bool // the options have the interval

	mu       sync.Mutex
	interval time.Duration
	offset   time.Duration // of the server's clock to the local one
	last     checkpoint.Pos
	marks    []mark // in the order of positions: those of the last two intervals, a sixteenth of one apart, and those asked for
	doubts   uint64 // requests without an answer, positions that went back
}

// A mark is a position that was taken at that time or later.
type mark struct {
	at  time.Time
	pos checkpoint.Pos
}

func (s *syncMarks) init(nc *nats.Conn, opt Options) {
	s.nc, s.always, s.interval, s.now = nc, opt.Durability == Power, opt.SyncInterval, time.Now
	s.given = opt.SyncInterval > 0
	s.setInterval("")
}

// defaultSync is the server's default.
const defaultSync = 2 * time.Minute

// setInterval takes the sync interval of the stream's metadata, unless the options have one.
func (s *syncMarks) setInterval(metadata string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.given {
		return
	}
	s.interval = defaultSync
	if d, err := time.ParseDuration(metadata); err == nil && d > 0 {
		s.interval = d
	}
}

// every returns the sync interval.
func (s *syncMarks) every() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.interval
}

// setClock notes the server's time.
func (s *syncMarks) setClock(server time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !server.IsZero() {
		s.offset = server.Sub(s.now())
	}
}

// newest returns the newest position seen.
func (s *syncMarks) newest() checkpoint.Pos {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// note records an append at pos that began when the newest position was seen.
func (s *syncMarks) note(seen, pos checkpoint.Pos) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if pos <= seen {
		s.doubts++
		s.last, s.marks = 0, nil
	}
	s.last = max(s.last, pos)
	now := s.now()
	if n := len(s.marks); n == 0 || now.Sub(s.marks[n-1].at) >= s.interval/16 {
		s.mark(mark{now, pos})
	}
}

// maxMarks bounds the marks: those of two intervals are 33.
const maxMarks = 64

// mark adds a mark. Of those that are two intervals old only the newest is of use.
func (s *syncMarks) mark(m mark) {
	i, known := slices.BinarySearchFunc(s.marks, m.pos, func(m mark, pos checkpoint.Pos) int { return int(int64(m.pos) - int64(pos)) })
	if !known {
		s.marks = slices.Insert(s.marks, i, m)
	}
	now := s.now()
	for len(s.marks) > maxMarks || len(s.marks) > 1 && now.Sub(s.marks[1].at) >= 2*s.interval {
		s.marks = s.marks[1:]
	}
}

// young reports whether a position is known to be taken less than two sync intervals ago.
func (s *syncMarks) young(pos checkpoint.Pos) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	for _, m := range s.marks {
		if m.pos <= pos && now.Sub(m.at) < 2*s.interval {
			return true
		}
	}
	return false
}

// age returns how long the server has an entry, by its own clock.
func (s *syncMarks) age(e entry) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now().Add(s.offset).Sub(e.at)
}

// ripe reports whether the server must have synced an entry: one interval until the next sync begins, and as much again for
// a slow disk. It remembers the age.
func (s *syncMarks) ripe(e entry) bool {
	age := s.age(e)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark(mark{s.now().Add(-age), e.Pos})
	return age >= 2*s.interval
}

// doubt records a request without an answer.
func (s *syncMarks) doubt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doubts++
}
