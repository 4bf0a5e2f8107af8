package s3

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/source/reading"
)

const (
	tidyAtOnce = 16   // objects that are taken away side by side
	tidyMost   = 2000 // in one listing
)

// A tidyInput has Delete or MoveTo. A Releaser costs snapshots while it is idle, so other inputs are none.
type tidyInput struct {
	*input
	target   *bucket.Bucket // of MoveTo; nil for Delete
	into     string         // its folder
	released atomic.Pointer[map[string]position]
	copied   sync.Map // has the bucket.Objects that are in the target, and could not be removed yet

	// Only List uses these.
	tidiedAt time.Time       // the round after which it has last tried
	taken    map[string]bool // the partitions whose objects it has taken away since that round
}

func newTidyInput(in *input) (t *tidyInput, err error) {
	t = &tidyInput{input: in}
	if in.moveTo == nil {
		return t, nil
	}
	t.target, t.into, err = in.config.open(*in.moveTo)
	if err == nil {
		err = bucket.CheckPrefix(t.into)
	}
	if err != nil {
		return nil, fmt.Errorf("source %s: MoveTo: %w", in.address, err)
	}
	if t.target.Name != in.bucket.Name {
		return t, nil
	}
	if strings.HasPrefix(in.folder, t.into) {
		return nil, fmt.Errorf("source %s: MoveTo(%q) is its folder, or above that: give another", in.address,
			*in.moveTo)
	}
	in.moved = t.into
	return t, nil
}

// Release implements connect.Releaser. The next round acts on it.
func (t *tidyInput) Release(_ context.Context, positions map[string]position) error {
	t.released.Store(&positions)
	return nil
}

// Close implements io.Closer.
func (t *tidyInput) Close() error {
	if t.target == nil {
		return t.input.Close()
	}
	return errors.Join(t.input.Close(), t.target.Close())
}

// List implements connect.Input. An object is forgotten as soon as a round shows that it is gone, or that it was
// uploaded again. So each upload is read, even with the same content.
func (t *tidyInput) List(ctx context.Context, known connect.Known[position]) (connect.Listing[position], error) {
	r, err := t.look(ctx, known)
	if err != nil {
		return connect.Listing[position]{}, err
	}
	times := make(map[listing.ID]int64, len(r.Known))
	for o := range t.lister.Ahead() {
		if r.Known[o.ID] {
			times[o.ID] = o.Time / int64(time.Second)
		}
	}
	var read []string
	for name, at := range known.Positions {
		modified, isThere := times[idOf(name)]
		switch {
		case !known.Ended[name] || !at.File.Done:
		case !isThere && t.taken[name]:
			t.forget(known, name)
		case isThere && modified != at.File.Modified:
			t.forget(known, name) // the next listing finds it anew, since this one has it as Known
		case isThere && t.isReleased(name, at) && len(read) < tidyMost:
			read = append(read, name)
		}
	}
	if !t.tidiedAt.Equal(t.listedAt) {
		t.tidiedAt = t.listedAt
		t.takeAway(ctx, r, known, read)
	}
	return t.admit(r, known)
}

func (t *tidyInput) isReleased(name string, at position) bool {
	released := t.released.Load()
	if released == nil {
		return false
	}
	then := (*released)[name].File
	return then != nil && *then == *at.File
}

// takeAway takes the objects of some partitions away. A failure holds nothing back, and is tried again.
func (t *tidyInput) takeAway(ctx context.Context, r listing.Round, known connect.Known[position], names []string) {
	errs := make([]error, len(names))
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(tidyAtOnce, len(names)) {
		ctx := r.Notes.Untimed()
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(names); i = int(next.Add(1)) - 1 {
				errs[i] = t.takeOne(ctx, names[i], known.Positions[names[i]].File.Modified)
			}
		})
	}
	workers.Wait()
	t.taken = map[string]bool{}
	var failed error
	for i, err := range errs {
		if err == nil || bucket.Missing(err) || bucket.Changed(err) {
			t.taken[names[i]] = true
		} else {
			failed = err
		}
	}
	if failed != nil && !t.cannotTidy && !errors.Is(failed, context.Canceled) {
		reading.TaskOf(ctx).Warn("the source cannot take away a file that it has read, will retry", failed)
	}
	t.cannotTidy = failed != nil
}

// takeOne leaves an object alone that is no longer the one that was read.
func (t *tidyInput) takeOne(ctx context.Context, name string, modified int64) error {
	key, etag := cutName(name)
	o, err := t.bucket.Head(ctx, key)
	if err != nil || strings.Trim(o.ETag, `"`) != idOf(name).Version || o.Modified.Unix() > modified+1 {
		return err // a listing may round the time down, and Head up
	}
	// A copy may have another ETag, as of a multipart upload or under SSE-KMS, so the target does not tell.
	if _, isCopied := t.copied.Load(o); t.target != nil && !isCopied {
		if err := t.copyToFreeKey(ctx, o); err != nil {
			return err
		}
		t.copied.Store(o, true)
	}
	if err := t.bucket.DeleteIfMatch(ctx, key, etag); err != nil {
		return err
	}
	t.copied.Delete(o)
	return nil
}

// copyToFreeKey copies an object to the folder of MoveTo, unless the same is there already.
func (t *tidyInput) copyToFreeKey(ctx context.Context, o bucket.Object) error {
	first := t.into + strings.TrimPrefix(o.Key, t.folder)
	for key, n := first, 1; ; key, n = fmt.Sprint(first, ".", n), n+1 {
		there, err := t.target.Head(ctx, key)
		if bucket.Missing(err) {
			return t.target.Copy(ctx, key, t.bucket, o)
		}
		if err != nil || there.ETag == o.ETag {
			return err
		}
	}
}
