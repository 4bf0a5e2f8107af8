package s3

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
)

// A listed is the evidence in a position. The name of a partition has the rest: the key, a space and the ETag.
type listed struct {
	Size     int64 `json:"size"`
	Modified int64 `json:"modified,omitempty"` // in seconds; only for Watch, and not in release 0.3
	Done     bool  `json:"done,omitempty"`     // it was read to its end; only with Modified
}

type position = scan.End[listed]

func nameOf(id listing.ID) string { return id.Key + " " + id.Version }

func idOf(name string) listing.ID {
	i := strings.LastIndexByte(name, ' ')
	return listing.ID{Key: name[:max(i, 0)], Version: name[i+1:]}
}

func cutName(name string) (key, etag string) {
	id := idOf(name)
	return id.Key, `"` + id.Version + `"`
}

// An input is a task's part of a Source.
type input struct {
	*sourceOptions
	selection
	refusesRisks bool // that of the task's rules

	bucket  *bucket.Bucket
	lengths sync.Map // by partition: the estimated length of a text that is not that of its object

	// Only List uses these.
	lister     *listing.Lister
	loop       *loopGuard
	skipped    listing.Skipped
	listedAt   time.Time            // when the last round began
	missing    map[string]time.Time // by partition: the round since which it is
	some       bool                 // a round has found an object to read, for any task
	cannotTidy bool                 // the last try to take objects away has failed, and that was reported
	waits      bool                 // the last listing had no room for all
}

// Capabilities implements source.Capable.
func (in *input) Capabilities() source.Capabilities {
	return source.Capabilities{Kind: "S3", Gone: in.gone, Untraced: in.untraced,
		Defers: func() bool { return in.waits }}
}

// Close implements io.Closer.
func (in *input) Close() error { return in.bucket.Close() }

// List implements connect.Input. Once Read has found all its objects, the positions are the list.
func (in *input) List(ctx context.Context, known connect.Known[position]) (connect.Listing[position], error) {
	if !in.watch && source.NotesOf(ctx).Final {
		return connect.Listing[position]{Partitions: in.partitions(known), Final: true, AtOnce: in.atOnce}, nil
	}
	r, err := in.look(ctx, known)
	if err != nil {
		return connect.Listing[position]{}, err
	}
	return in.admit(r, known)
}

// look has the lister take a round, if one is due.
func (in *input) look(ctx context.Context, known connect.Known[position]) (listing.Round, error) {
	r := listing.Round{Notes: source.NotesOf(ctx), Known: make(map[listing.ID]bool, len(known.Positions))}
	r.Mine = known.Mine
	r.Store = func(ctx context.Context, after, last string) iter.Seq2[[]listing.Object, error] {
		return in.pages(ctx, r, after, last)
	}
	for name := range known.Positions {
		r.Known[idOf(name)] = true
	}
	began := time.Now()
	if began.Sub(in.listedAt) < in.every && !in.lister.RunsLow() {
		return r, nil
	}
	if err := in.lister.List(r.Notes.Untimed(), r); err != nil {
		return r, outage(err)
	}
	in.listedAt = began
	in.skipped.Tell(ctx, in.bucket.Address, "a name in its key begins with a dot or an underscore: "+
		`to read it, give Match a pattern that begins so too, such as "_*", beside "*"; or else Exclude it`)
	if known.First && !in.some && !in.watch {
		return r, bolt.Permanent(fmt.Errorf("%s has no object to read: check the prefix, Match, Exclude and Since; "+
			"empty objects, and names that begin with . or _, do not count", in.address))
	}
	return r, nil
}

// endOfFolder follows the name of a folder, to sort behind all that is in it.
const endOfFolder = "\U0010FFFF"

// pages is the listing.Store of the source. It leaps over the folders that have nothing to read.
func (in *input) pages(ctx context.Context, r listing.Round, after, last string) iter.Seq2[[]listing.Object, error] {
	return func(yield func([]listing.Object, error) bool) {
		prefix := in.prefix()
		if after > prefix+endOfFolder || last != "" && last < prefix {
			return
		}
		pager := in.bucket.Pager(prefix)
		if after >= prefix && after != "" {
			pager.Seek(after)
		}
		for isFirst := after == ""; !pager.Done; isFirst = false {
			page, err := pager.Next(ctx)
			if err == nil && isFirst && len(page) == 0 && pager.Done {
				page, err = in.namedObject(ctx)
			}
			if !yield(in.describe(r, page), err) || err != nil {
				return
			}
			if len(page) == 0 {
				continue
			}
			if folder := in.emptyFolder(page[len(page)-1].Key); folder != "" {
				pager.Seek(folder + endOfFolder)
			}
		}
	}
}

// namedObject returns the object that the address of Read may name, if it names no folder.
func (in *input) namedObject(ctx context.Context) ([]bucket.Object, error) {
	if in.watch || in.key == in.folder || in.glob != "" {
		return nil, nil
	}
	page, err := in.bucket.Pager(in.key).Next(ctx)
	return page[:min(1, len(page))], err // it would be the first
}

func (in *input) describe(r listing.Round, page []bucket.Object) []listing.Object {
	objects := make([]listing.Object, len(page))
	for i, o := range page {
		read, hidden := in.judge(o)
		if hidden && !listing.IsMarker(strings.TrimPrefix(o.Key, in.folder)) {
			in.skipped.Add(r, o.Key)
		}
		in.some = in.some || read
		id := listing.ID{Key: o.Key, Version: strings.Trim(o.ETag, `"`)}
		objects[i] = listing.Object{ID: id, Size: o.Size, Skip: !read}
		if in.watch { // Read goes by the keys alone
			objects[i].Time = o.Modified.UnixNano()
		}
	}
	return objects
}

// admit forgets the objects that the task need not know, and lists as many new ones as it has room for.
func (in *input) admit(r listing.Round, known connect.Known[position]) (l connect.Listing[position], err error) {
	isOthers := func(o *listing.Object) bool { return !known.Mine(o.Key) || in.lister.ReadBefore(o, o.Key) }
	var fresh []*listing.Object
	there := make(map[listing.ID]bool, len(r.Known))
	for o := range in.lister.Ahead() {
		if r.Known[o.ID] {
			there[o.ID] = true
			in.retry(known, o)
		} else if !isOthers(o) {
			fresh = append(fresh, o)
		}
	}
	in.forgetMissing(known, there)
	full := len(known.Positions)+len(fresh) > in.most
	fate := func(o *listing.Object) listing.Fate { return in.fate(known, o) }
	for _, o := range in.lister.Fold(r, full, fate) {
		in.forget(known, nameOf(o.ID))
	}
	room := in.room(r, known)
	slices.SortFunc(fresh, listing.Compare)
	if room == 0 && len(fresh) > 0 && in.isStuck(known) {
		return l, in.fullError(fresh[0].Key)
	}
	in.waits = len(fresh) > room || !in.lister.Complete()
	l = connect.Listing[position]{Partitions: in.partitions(known), Final: !in.watch && !in.waits, AtOnce: in.atOnce}
	added, err := in.newPartitions(r, known, fresh[:min(room, len(fresh))])
	l.Partitions = append(l.Partitions, added...)
	return l, outage(err)
}

// fate returns what has become of an object that is not folded.
func (in *input) fate(known connect.Known[position], o *listing.Object) listing.Fate {
	name := nameOf(o.ID)
	file := known.Positions[name].File // nil also after retry
	switch {
	case !known.Mine(o.Key):
		return listing.Others
	case file == nil && in.lister.ReadBefore(o, o.Key):
		return listing.Read
	case file == nil || !known.Ended[name]:
		return listing.Pending
	case file.Done || file.Modified == 0:
		return listing.Read
	}
	return listing.GivenUp
}

// retry forgets an object that has ended before its last record, if it has been uploaded again with the same ETag. The
// next listing finds it anew. That is also how an object leaves an archive class.
func (in *input) retry(known connect.Known[position], o *listing.Object) {
	name := nameOf(o.ID)
	was := known.Positions[name].File
	if known.Ended[name] && was != nil && !was.Done && was.Modified != 0 && was.Modified != o.Time/int64(time.Second) {
		in.forget(known, name)
	}
}

// room returns how many objects the task can take in. While it reads a backlog, it keeps a little room: objects that
// turn up later, and are older, must be read before those that it knows can be folded.
func (in *input) room(r listing.Round, known connect.Known[position]) int {
	room, reserve := max(0, in.most-len(known.Positions)), in.most/100
	if r.Notes.Own == "" || room <= reserve && in.isStuck(known) {
		return room
	}
	return max(0, room-reserve)
}

// isStuck reports whether a task that has no room can get none by itself.
func (in *input) isStuck(known connect.Known[position]) bool {
	for name, at := range known.Positions {
		_, isMissing := in.missing[name]
		if !known.Ended[name] || isMissing || at.File.Done && in.tidies() && !in.cannotTidy {
			return false
		}
	}
	return true
}

func (in *input) fullError(key string) error {
	const remedy = "remove those that it has read or given up, or Exclude them, or give the source more tasks"
	return bolt.Outage(fmt.Errorf("%s waits, since the task knows %d objects: %s", in.bucket.Address(key), in.most,
		remedy))
}

// forget takes a partition that has ended out of the running listing.
func (in *input) forget(known connect.Known[position], name string) {
	delete(known.Positions, name)
	in.lengths.Delete(name)
}

// forgetMissing forgets the objects of Watch that were read, and have been gone for some time.
func (in *input) forgetMissing(known connect.Known[position], there map[listing.ID]bool) {
	missing := map[string]time.Time{}
	for name := range known.Positions {
		if !in.watch || !known.Ended[name] || there[idOf(name)] {
			continue
		}
		since, was := in.missing[name]
		if !was {
			since = in.listedAt
		}
		if in.listedAt.Sub(since) > in.forgetAfter {
			in.forget(known, name)
		} else {
			missing[name] = since
		}
	}
	in.missing = missing
}

func (in *input) partitions(known connect.Known[position]) []connect.Partition[position] {
	all := make([]connect.Partition[position], 0, len(known.Positions))
	for name, at := range known.Positions {
		end := at.File.Size
		if length, ok := in.lengths.Load(name); ok {
			end = length.(int64)
		}
		all = append(all, connect.Partition[position]{Name: name, End: end})
	}
	return all
}

func (in *input) newPartitions(r listing.Round, known connect.Known[position], objects []*listing.Object) (
	all []connect.Partition[position], err error) {
	if len(objects) == 0 {
		return nil, nil
	}
	keys := make(map[string]bool, len(known.Positions))
	for name := range known.Positions {
		keys[idOf(name).Key] = true
	}
	read := readVersions(known)
	for _, o := range objects {
		if err := in.loop.check(r.Notes.Untimed(), o.Key); err != nil {
			return nil, err
		}
		if keys[o.Key] && !in.watch && !in.skipLost && in.refusesRisks {
			return nil, bolt.Permanent(fmt.Errorf("%s was replaced while the source was listing its input, and both "+
				"versions would be read: leave it out with Exclude, or accept that with SkipLost",
				in.bucket.Address(o.Key)))
		}
		if err := in.checkVersion(r.Notes.Untimed(), o, read); err != nil {
			return nil, err
		}
		start := position{File: &listed{Size: o.Size, Modified: o.Time / int64(time.Second)}}
		all = append(all, connect.Partition[position]{Name: nameOf(o.ID), End: o.Size, Start: start, Group: o.Key})
	}
	return all, nil
}
