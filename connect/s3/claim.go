package s3

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
)

// Claim implements sink.Conn.
func (o *output) Claim(ctx context.Context) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	spelling := crc32.Checksum(fmt.Append(nil, o.form, o.framer.Dialect), castagnoli)
	o.opener = fmt.Sprintf("%s %d %x", build.Program(), o.task.Parallel, spelling)
	if err := o.enterStaging(ctx); err != nil {
		return "", outage(err)
	}
	for {
		h, err := o.nextHead(ctx)
		if err == nil {
			err = o.writeHead(ctx, h)
		}
		if _, raced := err.(*fencedError); !raced || ctx.Err() != nil {
			return h.Position, outage(err)
		}
	}
}

// enterStaging locates the staging, and refuses a store on which two writers could both commit.
func (o *output) enterStaging(ctx context.Context) (err error) {
	if o.options.staging != "" {
		err = o.checkChosen(ctx)
	} else if o.staging.bucket == nil {
		var found staging
		found, err = o.locate(ctx)
		if err == nil {
			o.staging = found
		}
	}
	if err == nil && o.conditions() == unprobed {
		err = o.probe(ctx, o.staging)
	}
	if err == nil && o.conditions() == ignored && !o.runtime.AtLeastOnce {
		return bolt.Permanent(fmt.Errorf("the store of %s does not honour If-Match and If-None-Match on writes, so "+
			"the sink cannot write exactly once there: upgrade the store, or declare the sink AtLeastOnce", o.address))
	}
	return err
}

// nextHead reads the head, and returns it as this writer claims it. It sets the condition of the next writeHead.
func (o *output) nextHead(ctx context.Context) (h head, err error) {
	o.unsure = nil
	h, o.version, err = o.staging.readHead(ctx, o.task.Alias.Index)
	if err == nil && o.version == bucket.Absent {
		err = o.firstHead(ctx, &h)
	}
	if err == nil && (o.version == bucket.Absent || o.conditions() == ignored) {
		err = o.adoptChunks(ctx, &h)
	}
	if err == nil {
		err = o.checkTable(&h)
	}
	if err != nil {
		return h, err
	}
	h.Version = stored.ObjectSink
	h.Epoch++
	h.Writer = fmt.Sprintf("%010d-%016x", h.Epoch, rand.Uint64())
	for i := range h.Parts {
		p := &h.Parts[i]
		p.Since = parts.NotAhead(p.Since)
		if p.Open != o.opener || o.roll.Full(p.Size) {
			p.seal()
		}
	}
	return h, nil
}

// isOwn reports whether the cell is that of the task, and not one that the task takes over.
func (o *output) isOwn() bool { return o.task.Alias.Index == o.writer.Task().Alias.Index }

// firstHead begins the head of a cell that has none.
func (o *output) firstHead(ctx context.Context, h *head) error {
	others, err := o.staging.census(ctx, o.task.Alias.Index)
	h.Lean = !others.full
	// A sink that writes exactly once fails instead, since it lacks its position.
	if err == nil && o.isOwn() && o.writer.NeedsStaging() {
		lost := failure.OutputLost.Errorf("%s is missing, and the task may have staged records that are not published",
			o.staging.bucket.Address(o.staging.headKey(o.task.Alias.Index)))
		return bolt.Permanent(failure.WithRemedy(lost, "If you have changed Staging or the store, drain the job with "+
			"the old one, or move the objects here. "+sink.WithoutStaged))
	}
	return err
}

// checkTable keeps the records of one table out of another one that was given the same Staging.
func (o *output) checkTable(h *head) error {
	if o.options.staging == "" {
		h.Table = ""
		return nil
	}
	table := o.bucket.Address(o.prefix)
	if h.Table != "" && h.Table != table {
		return bolt.Permanent(fmt.Errorf("%v has the position of a sink that writes to %s, and this one writes to %s: "+
			"give it another Staging", o.staging, h.Table, table))
	}
	h.Table = table
	return nil
}
