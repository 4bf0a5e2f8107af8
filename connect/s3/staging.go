package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/bucket"
)

// This file decides where a sink stages. Below each of these roots follow JOB/SINK/ and the objects of the tasks:
//
//	chosen    the address of the option Staging
//	outside   _askback/PREFIX/_jobs/, the default. At the top of the bucket, since any other folder may be a table.
//	inside    PREFIX/_askback/, where release 0.3 has staged
//
// A sink stays inside once it has begun there, so that its rights still suffice.
// A new sink begins there if its prefix is the whole bucket, or it may not write outside.

// stagingFolder begins with an underscore, so query engines pass over it.
const stagingFolder = "_askback/"

func insideRoot(prefix string) string  { return prefix + stagingFolder }
func outsideRoot(prefix string) string { return stagingFolder + prefix + "_jobs/" }

// A staging is the folder with the heads and chunks of all tasks of a sink.
type staging struct {
	bucket *bucket.Bucket // nil: it is not located yet
	folder string
}

func (s staging) String() string { return s.bucket.Address(s.folder) }

func (s staging) headKey(cell int) string { return fmt.Sprint(s.folder, "head-", cell) }

func (o *output) stagingAt(b *bucket.Bucket, root string) staging {
	return staging{b, root + o.task.Topology + "/" + o.task.Alias.Operator + "/"}
}

// chosenStaging returns that of the option, or the zero one. It does no I/O.
func (o *output) chosenStaging() (staging, error) {
	if o.options.staging == "" {
		return staging{}, nil
	}
	name, key, err := bucket.Parse(o.options.staging)
	if err == nil {
		err = bucket.CheckPrefix(key)
	}
	root := folderOf(key)
	below, inTable := strings.CutPrefix(root, o.prefix)
	switch {
	case err != nil:
		return staging{}, fmt.Errorf("Staging: %w", err)
	case len(root) > maxFolder/2:
		return staging{}, fmt.Errorf("Staging: give a folder of at most %d bytes", maxFolder/2)
	case name != o.bucket.Name:
		return o.stagingAt(o.bucket.Beside(name), root), nil
	case inTable && !strings.HasPrefix(below, "_"):
		return staging{}, fmt.Errorf("Staging(%q) lies in the sink's prefix, where readers would take its objects "+
			"for data: give an address outside", o.options.staging)
	}
	return o.stagingAt(o.bucket, root), nil
}

// A cell is a head as a listing shows it.
type cell struct {
	index    int
	modified time.Time
}

// cells lists the heads, also those of tasks that the sink no longer has.
func (s staging) cells(ctx context.Context) (all []cell, err error) {
	for h, err := range s.bucket.List(ctx, s.folder+"head-") {
		if err != nil {
			return nil, err
		}
		index, err := strconv.Atoi(strings.TrimPrefix(h.Key, s.folder+"head-"))
		if err == nil {
			all = append(all, cell{index, h.Modified})
		}
	}
	return all, nil
}

// read reads an object, and returns its version.
func (s staging) read(ctx context.Context, key string, into *bytes.Buffer) (version string, err error) {
	r, err := s.bucket.Get(ctx, key, "", 0)
	if err != nil {
		return "", err
	}
	defer r.Close()
	into.Reset()
	into.Grow(int(min(r.Size, 1<<30)) + bytes.MinRead)
	_, err = io.Copy(into, r)
	return r.Version, err
}

// A census sums up the heads of a staging.
type census struct {
	number int64     // the highest of a part
	used   time.Time // the last change of a head with a commit; zero if there is none
	full   bool      // some head is not Lean
}

// census reads the heads, except that of one cell.
func (s staging) census(ctx context.Context, except int) (c census, err error) {
	cells, err := s.cells(ctx)
	if err != nil {
		return c, err
	}
	heads := make([]head, len(cells))
	err = each(len(cells), atOnce, func(i int) (err error) {
		if cells[i].index != except {
			heads[i], _, err = s.readHead(ctx, cells[i].index)
		}
		return err
	})
	for i, h := range heads {
		c.number = max(c.number, h.Number)
		c.full = c.full || h.Version > 0 && !h.Lean
		if (h.Position != "" || h.Number > 0) && cells[i].modified.After(c.used) {
			c.used = cells[i].modified
		}
	}
	return c, err
}

// noCell is the exception of a census of all heads.
const noCell = -1

// locate finds the staging of a sink without the option. All tasks come to the same result.
func (o *output) locate(ctx context.Context) (staging, error) {
	inside, outside := o.defaults()
	if o.prefix == "" {
		return inside, nil
	}
	within, err := inside.cells(ctx)
	if err != nil {
		return staging{}, err
	}
	without, err := outside.cells(ctx)
	switch {
	case err != nil && !bucket.Denied(err):
		return staging{}, err
	case len(within) > 0 && len(without) > 0:
		return staging{}, bolt.Permanent(fmt.Errorf("the sink has staged both in %v and in %v: keep the folder "+
			`whose objects head-N have the newest "position", and remove the other`, inside, outside))
	case len(within) > 0:
		return inside, nil
	case len(without) > 0:
		return outside, nil
	case err == nil:
		err = o.probe(ctx, outside)
	}
	switch {
	case !bucket.Denied(err):
		return outside, err
	case o.writer.Occupied(): // no outage: a job that fails at once stays drained, as --write-again needs
		return staging{}, bolt.Permanent(fmt.Errorf("the sink cannot look for its position: %w; if the prefix is "+
			"new, drain the job with the old one, and then give --write-again %s", err, o.writer.Step()))
	}
	if err := o.probe(ctx, inside); err != nil {
		return staging{}, err
	}
	o.warnOnce(fmt.Sprintf("s3: the sink may not use %v, and stages in %v. polars refuses a prefix with such "+
		"objects, and a lifecycle rule for the table removes them. To avoid that, stop the job, allow it to list, "+
		"read, write and delete in the first folder, and move the objects there", outside, inside))
	return inside, nil
}

func (o *output) defaults() (inside, outside staging) {
	return o.stagingAt(o.bucket, insideRoot(o.prefix)), o.stagingAt(o.bucket, outsideRoot(o.prefix))
}

// checkChosen refuses to begin in a chosen staging while the sink's position and records are in a default one.
func (o *output) checkChosen(ctx context.Context) error {
	cells, err := o.staging.cells(ctx)
	if err != nil || len(cells) > 0 {
		return err
	}
	inside, outside := o.defaults()
	for _, former := range []staging{outside, inside} {
		found, err := former.census(ctx, noCell)
		if err != nil && !bucket.Denied(err) {
			return err
		}
		if !found.used.IsZero() {
			return bolt.Permanent(fmt.Errorf("the sink has staged in %v so far: stop the job and move all objects of "+
				"that folder to %v, or leave out Staging", former, o.staging))
		}
	}
	return nil
}
