package web

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
)

// Bounds of what a feed keeps, and for how long.
const (
	mostFeeds   = 8
	mostLines   = 2000
	longestLine = 4 << 10
	mostBytes   = 1 << 20 // of all lines of a feed
	shownLines  = 400
	shownBytes  = 150_000         // of the lines on a page
	againAfter  = 5 * time.Second // a feed that has come to its end, or failed, begins anew
)

// feeds are the outputs and streams that somebody looks at. Each has a connection of its own, lest a fast one delay the pages.
type feeds struct {
	connect func() (*client.Client, error)
	running sync.WaitGroup

	mu     sync.Mutex
	all    map[string]*feed
	closed bool
}

// A feed keeps the newest lines of what it reads. It ends when nobody has looked for forgetAfter.
type feed struct {
	idle *time.Timer

	mu    sync.Mutex
	lines []feedLine // the newest last
	bytes int
	next  uint64     // number of the next line
	over  bool       // the next line begins anew
	err   error      // why it reads no more
	keys  *view.Keys // of a feed without lines: what it has read last
}

type feedLine struct {
	Number uint64
	Worker string
	Text   string
}

// look returns the feed of a key, and begins it if there is none.
func (f *feeds) look(key string, read func(context.Context, *client.Client, *feed) error) (*feed, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if its := f.all[key]; its != nil {
		its.idle.Reset(forgetAfter)
		return its, nil
	}
	if len(f.all) >= mostFeeds || f.closed {
		return nil, &cluster.RequestError{Code: cluster.CodeUnavailable, Text: fmt.Sprintf("%d logs and streams are being read for pages: close one, and wait %v", len(f.all), forgetAfter)}
	}
	ctx, cancel := context.WithCancel(context.Background())
	its := &feed{idle: time.AfterFunc(forgetAfter, cancel)}
	f.all[key] = its
	f.running.Go(func() {
		defer cancel()
		for ctx.Err() == nil {
			its.end(f.read(ctx, its, read))
			_ = retry.Sleep(ctx, againAfter)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.all, key)
	})
	return its, nil
}

func (f *feeds) read(ctx context.Context, its *feed, read func(context.Context, *client.Client, *feed) error) error {
	c, err := f.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return read(ctx, c, its)
}

// close ends all feeds, and waits for them.
func (f *feeds) close() {
	f.mu.Lock()
	f.closed = true
	for _, its := range f.all {
		its.idle.Reset(0)
	}
	f.mu.Unlock()
	f.running.Wait()
}

// add keeps a line, shortened. The oldest ones go.
func (f *feed) add(worker, text string) {
	if len(text) > longestLine {
		text = text[:longestLine] + "…"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.over {
		f.lines, f.bytes, f.over, f.err = nil, 0, false, nil
	}
	f.lines = append(f.lines, feedLine{f.next, worker, text})
	f.next++
	for f.bytes += len(text); len(f.lines) > mostLines || f.bytes > mostBytes; f.lines = f.lines[1:] {
		f.bytes -= len(f.lines[0].Text)
	}
}

// newest returns the newest lines that a filter lets pass, oldest first, and how many it keeps.
func (f *feed) newest(pass func(text string) bool) (lines []feedLine, kept int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	room := shownBytes
	for i := len(f.lines) - 1; i >= 0 && len(lines) < shownLines && room > 0; i-- {
		if pass(f.lines[i].Text) {
			lines = append(lines, f.lines[i])
			room -= len(f.lines[i].Text)
		}
	}
	slices.Reverse(lines)
	return lines, len(f.lines), f.err
}

// set notes that it reads again, and which keys if it is a feed of these.
func (f *feed) set(keys *view.Keys) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.keys, f.err = keys, nil
}

// last returns what was read last, or why nothing is.
func (f *feed) last() (*view.Keys, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.keys, f.err
}

// end notes that it reads no more, and why.
func (f *feed) end(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.over, f.err = true, err
}
