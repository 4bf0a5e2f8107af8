package s3

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/bucket"
)

// This file keeps a job from reading what it writes.

// A declaration is a call of Write in this program. Each process of a job builds the whole topology, so a source
// knows all prefixes that may be its job's. Only the store can tell which of them are.
type declaration struct {
	bucket, prefix             string
	stagingBucket, stagingRoot string // of the option Staging
}

var declarations sync.Map // a set of declaration

// declare notes the addresses of a sink. It is for the sink to refuse wrong ones.
func declare(address, staging string) {
	var d declaration
	d.bucket, d.prefix, _ = bucket.Parse(address)
	d.stagingBucket, d.stagingRoot, _ = bucket.Parse(staging)
	d.prefix, d.stagingRoot = folderOf(d.prefix), folderOf(d.stagingRoot)
	declarations.Store(d, true)
}

// A loopGuard checks the objects of one source. It asks the store only about parts below the prefix of a declared sink.
type loopGuard struct {
	bucket   *bucket.Bucket
	job      string
	declared []declaration // those above, at and below the source's folder

	mu      sync.Mutex
	answers map[string]bool // of hasStaged
	since   time.Time       // of the oldest one
}

// answersLast is how long a loopGuard believes the store, where a sink may begin at any time.
const answersLast = 10 * time.Second

// newLoopGuard returns the guard of a source that reads a folder, which is "" or ends in a slash. It does no I/O.
func newLoopGuard(b *bucket.Bucket, folder, job string) *loopGuard {
	g := &loopGuard{bucket: b, job: job, answers: map[string]bool{}}
	for key := range declarations.Range {
		d := key.(declaration)
		if d.bucket == b.Name && (strings.HasPrefix(folder, d.prefix) || strings.HasPrefix(d.prefix, folder)) {
			g.declared = append(g.declared, d)
		}
	}
	return g
}

// check returns a permanent error if an object is a part, and the nearest prefix of a sink above it is the job's.
// Any other error is the store's. Any goroutine may call it.
func (g *loopGuard) check(ctx context.Context, key string) error {
	if len(g.declared) == 0 || !ofPart.MatchString(key) {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.since) > answersLast {
		clear(g.answers)
		g.since = time.Now()
	}
	for _, d := range g.declared {
		if !strings.HasPrefix(key, d.prefix) {
			continue
		}
		own, err := g.stagingOf(ctx, d)
		if err != nil {
			return err
		}
		if own == "" {
			continue
		}
		nested, err := g.isNested(ctx, key, d.prefix)
		if err != nil {
			return err
		}
		if !nested {
			return bolt.Permanent(fmt.Errorf("the input %s lies in the output of the topology's own sink, %s: leave "+
				"it out with Exclude, or write to another prefix; if the job was drained and writes there no "+
				"more, remove %s",
				g.bucket.Address(key), g.bucket.Address(d.prefix), own))
		}
	}
	return nil
}

// stagingOf returns the address at which the job stages for a declared sink, or "" if it does not.
func (g *loopGuard) stagingOf(ctx context.Context, d declaration) (string, error) {
	name, roots := g.bucket.Name, []string{outsideRoot(d.prefix), insideRoot(d.prefix)}
	table := ""
	if d.stagingBucket != "" {
		table = g.bucket.Address(d.prefix)
		name, roots = d.stagingBucket, []string{d.stagingRoot}
	}
	for _, root := range roots {
		folder := root + g.job + "/"
		some, err := g.hasStaged(ctx, name, folder, table)
		switch {
		case some:
			return bucket.Scheme + name + "/" + folder, nil
		case err != nil && !bucket.Denied(err): // the job can list where it stages
			return "", err
		}
	}
	return "", nil
}

// isNested reports whether a folder between a prefix and an object is the prefix of a sink too.
func (g *loopGuard) isNested(ctx context.Context, key, prefix string) (bool, error) {
	for end := len(prefix); end < len(key); end++ {
		if key[end] != '/' {
			continue
		}
		for _, root := range []string{outsideRoot(key[:end+1]), insideRoot(key[:end+1])} {
			some, err := g.hasStaged(ctx, g.bucket.Name, root, "")
			if some || err != nil && !bucket.Denied(err) {
				return some, err
			}
		}
	}
	return false, nil
}

// hasStaged reports whether a folder has a head, which must be of a table unless that is "". Jobs may share a chosen
// staging. A refusal counts as no from the second time on.
func (g *loopGuard) hasStaged(ctx context.Context, name, folder, table string) (some bool, err error) {
	question := name + "/" + folder + " " + table
	some, asked := g.answers[question]
	if asked {
		return some, nil
	}
	b := g.bucket
	if name != b.Name {
		b = b.Beside(name)
		defer b.Close()
	}
	some, err = findHead(ctx, b, folder, table)
	if e, is := errors.AsType[*bucket.Error](err); is && e.Code == "NoSuchBucket" { // the sink is on another store
		err = nil
	}
	if err == nil || bucket.Denied(err) {
		g.answers[question] = some
	}
	return some, err
}

func findHead(ctx context.Context, b *bucket.Bucket, folder, table string) (bool, error) {
	for object, err := range b.List(ctx, folder) {
		if err != nil || table == "" {
			return err == nil, err
		}
		ofSink, first := strings.CutSuffix(object.Key, "head-0")
		if !first {
			continue
		}
		h, _, err := staging{b, ofSink}.readHead(ctx, 0)
		if err != nil || h.Table == table {
			return err == nil, err
		}
	}
	return false, nil
}
