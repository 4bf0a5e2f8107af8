package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/read"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/source/reading"
)

// restPerFile spaces the listings of a folder in which no file waits, so that they take about a hundredth of a core.
const restPerFile = time.Millisecond

// A Folder is a task's part of a WatchSource. Each delivery is a partition. Its group follows from the
// content, so a file keeps its task when it is renamed, or is copied with the whole folder.
type Folder struct {
	*Options
	reads    *read.Input // which opens the files
	Fence    fsys.Fence
	topology string
	strict   bool // see rules.Rules.RefusesRisks
	released atomic.Pointer[map[string]End]

	// Only List uses these.
	lister   *listing.Lister
	skipped  listing.Skipped
	Seen     map[string]*Sighting // by path: the files of the last view, and all that its round has listed
	missing  map[string]time.Time // by partition: since when
	RestTill time.Time
	warned   string
	awaited  map[string]*Sighting // by path: the task's complete files that wait for room
	Taken    []*Sighting          // see hold
	firstAt  time.Time            // when the first look had ended
	defers   bool                 // see Defers

	toldOutside map[string]bool // see warnOfLinks
}

// A Sighting is a file as it has been since some time.
type Sighting struct {
	fsys.Stat
	Path    string
	fence   fsys.Fence
	outside bool // the path leads out of the fence
	id      listing.ID
	ignored bool         // see Folder.ignores
	fate    listing.Fate // unless it is Pending, the file is another task's, or an inherited cursor has it as read
	Since   time.Time
	mark    uint32   // 0 until it is needed
	holds   string   // the partition whose content it was found to have
	claimed bool     // by a partition, in the running listing
	told    bool     // see heldOpen
	File    *os.File // see hold
}

// movedBelow returns how the paths in the directory of MoveTo begin, if that is within the folder.
func (f *Folder) movedBelow(root string) (string, error) {
	if f.MoveTo == nil {
		return "", nil
	}
	resolve := func(dir string) string {
		dir, _ = filepath.Abs(dir)
		real, _ := filepath.EvalSymlinks(dir)
		return cmp.Or(real, dir)
	}
	switch rel, _ := filepath.Rel(resolve(root), resolve(*f.MoveTo)); {
	case rel == ".":
		return "", fmt.Errorf("MoveTo(%q) is the folder itself: give another directory", *f.MoveTo)
	case filepath.IsLocal(rel):
		return filepath.Join(root, rel) + string(filepath.Separator), nil
	}
	return "", nil
}

// List implements connect.Input.
func (f *Folder) List(ctx context.Context, known connect.Known[End]) (connect.Listing[End], error) {
	l := connect.Listing[End]{AtOnce: f.AtOnce}
	began := time.Now()
	if err := f.checkStored(ctx); err != nil {
		return l, err
	}
	if err := f.checkTaken(ctx); err != nil {
		return l, err
	}
	if began.Before(f.RestTill) {
		for name, at := range known.Positions {
			l.Partitions = append(l.Partitions, connect.Partition[End]{Name: name, End: at.File.Size})
		}
		return l, nil
	}
	v, round, err := f.look(ctx, known)
	if err != nil {
		return l, fsys.Final(fsys.Outage(err))
	}
	f.firstAt = cmp.Or(f.firstAt, time.Now())
	f.warnOfLinks(ctx, v)
	missing, finished, unread := map[string]time.Time{}, map[string][]*Sighting{}, 0
	for name, at := range known.Positions {
		d, ended := DeliveryOf(name, at), known.Ended[name]
		d.dead = round.Notes.GivenUp[name]
		if ended && at.File.Read == 0 && !d.dead { // it was given up, and nothing of it has counted
			f.lister.Recheck(v.keyOf(d.path))
			continue
		}
		homes, replaced, err := f.claim(v, d, known)
		switch {
		case err != nil:
			return l, fsys.Final(fsys.Outage(err))
		case !ended:
			unread++
		case replaced || f.tidy(ctx, v, name, homes):
			continue
		case len(homes) == 0:
			missing[name] = cmp.Or(f.missing[name], began)
			if f.isGone(v, d, missing[name], began) {
				continue
			}
		default:
			finished[name] = homes
		}
		l.Partitions = append(l.Partitions, connect.Partition[End]{Name: name, End: at.File.Size})
	}
	f.missing = missing
	l.Partitions = f.fold(round, l.Partitions, finished)
	makesRoom := unread > 0 && !f.lister.Tidy
	more, err := f.admit(ctx, v, known, &l, f.room(round, len(l.Partitions), unread), makesRoom)
	f.defers = f.defers || !f.lister.Complete()
	stepped := reading.TaskOf(ctx).Waker() == nil // as by streamtest, whose clock is not the machine's
	if !more && err == nil && !stepped && !f.lister.RunsLow() {
		f.RestTill = began.Add(time.Duration(len(f.Seen)) * restPerFile)
	}
	return l, fsys.Final(fsys.Outage(err))
}

// room returns how many files a task can take in that knows so many, of which some are unread. Once it folds, it
// keeps a reserve: a file that turns up later, and is older, must be read before those that it knows can be folded.
func (f *Folder) room(r listing.Round, knows, unread int) int {
	room := f.Waiting - unread
	free := f.Most - max(1, f.Most/100) - knows
	if r.Notes.Own == "" || free <= 0 && unread == 0 {
		return room
	}
	return min(room, free)
}

// isGone reports whether a delivery that has been missing since some time can be forgotten.
func (f *Folder) isGone(v *folderView, d delivery, since, now time.Time) bool {
	wait := f.ForgetAfter
	if v.rootID != d.root { // the directory may be the point where the folder is to be mounted
		wait = max(wait, 24*time.Hour)
	}
	return now.Sub(since) > wait && f.lister.ListedSince(since) // its new name may be anywhere
}

// claim marks and returns the files that hold a delivery, or may. Replaced reports that the file
// has been read, and has other content now.
func (f *Folder) claim(v *folderView, d delivery, known connect.Known[End]) (
	homes []*Sighting, replaced bool, err error) {
	_, wasMissing := f.missing[d.name]
	for _, s := range v.candidates(d) {
		if !d.isFile(s) {
			if _, has := known.Positions[v.delivery(s).name]; has && s.Inode.Number != 0 || wasMissing && v.rootID == d.root {
				continue // it is no copy: the same file was delivered again
			}
		}
		how, err := d.compare(s)
		if how == hasGrown && d.dead { // as an upload that was cut, and has been completed
			how = isOverwritten
		}
		switch {
		case err != nil:
			return nil, false, err
		case how == hasGrown && d.at.File.Read > 0 && !f.Excludes(s.Path):
			return nil, false, fmt.Errorf("%w: %s has grown from %d to %d bytes after it was taken for complete, so its last record may have been cut: "+
				"move it out of the folder, and deliver what follows line %d as a new file; raise Settle, or write under a temporary name", fsys.ErrChanged, s.Path, d.at.File.Size, s.Bytes, d.at.Line)
		case how == isOverwritten && known.Ended[d.name] && time.Since(s.Since) >= f.Settle:
			return nil, true, nil
		}
		s.claimed, homes = true, append(homes, s)
	}
	return homes, false, nil
}

// Defers is that of source.Capabilities. A file that is still being written does not count.
func (f *Folder) Defers() bool { return f.defers }

// admit adds up to so many new files to a listing, the oldest first. It reports whether others wait. MakesRoom
// says that a task which knows too many files will fold some by itself.
func (f *Folder) admit(ctx context.Context, v *folderView, known connect.Known[End], l *connect.Listing[End], room int,
	makesRoom bool) (more bool, err error) {
	fresh := slices.DeleteFunc(slices.Collect(maps.Values(v.byPath)), func(s *Sighting) bool {
		return s.claimed || s.fate != listing.Pending || s.Bytes == 0 || f.leavesOut(s)
	})
	slices.SortFunc(fresh, func(a, b *Sighting) int {
		return cmp.Or(cmp.Compare(a.Modified, b.Modified), cmp.Compare(a.Path, b.Path))
	})
	if err := f.checkAwaited(ctx, v); err != nil {
		return false, err
	}
	f.awaited, f.defers = map[string]*Sighting{}, false
	var added fsys.Listing
	waiting := 0
	for _, s := range fresh {
		if s.claimed || s.fate != listing.Pending { // under another of its names
			continue
		}
		settled := time.Since(s.Since) >= f.Settle
		if settled && f.strict && f.lister.Rewritten(new(s.object())) {
			return false, rewrittenError(s.Path)
		}
		waits := !settled || len(added.Files) >= room
		old := !s.Since.After(f.firstAt)
		f.defers = f.defers || old && (waits || len(l.Partitions) >= f.Most)
		if waits && waiting >= f.Waiting {
			more = true
			continue
		}
		if s.mark == 0 {
			if s.mark, _, err = s.sums(s.Bytes, 0); err != nil && !waits {
				return false, err
			}
		}
		d, group := v.delivery(s), fmt.Sprintf("%x.%x.", s.Bytes, s.mark)
		if _, was := known.Positions[d.name]; s.mark == 0 || was { // one that was given up is forgotten first
			f.lister.Recheck(s.id.Key)
			more = true
			continue
		}
		fate := listing.Pending
		if f.lister.ReadBefore(new(s.object()), group) {
			fate = listing.Read
		} else if !known.Mine(group) {
			fate = listing.Others
		}
		mine := fate == listing.Pending
		if waits || mine && f.heldOpen(ctx, s) {
			f.lister.Recheck(s.id.Key)
			if more = true; mine {
				waiting++
			}
			if mine && waits && settled {
				f.awaited[s.Path] = s
			}
			continue
		}
		for _, link := range v.candidates(d) {
			link.claimed, link.fate = mine, fate
		}
		if !mine {
			continue
		}
		if len(l.Partitions) >= f.Most && len(added.Files) == 0 && !makesRoom {
			return false, bolt.Outage(fmt.Errorf("%s waits, since the task knows %d files: remove those that have been read, as Delete and MoveTo do, or give the source more tasks", s.Path, f.Most))
		} else if len(l.Partitions) >= f.Most {
			more = true
			break
		}
		added.Files = append(added.Files, fsys.File{Path: s.Path})
		l.Partitions = append(l.Partitions, connect.Partition[End]{Name: d.name, End: s.Bytes, Start: d.at, Group: group})
	}
	if f.topology != "" && len(added.Files) > 0 {
		leave, err := fsys.Reads{Topology: f.topology, List: &added, Of: &f.Selection}.Enter()
		if err != nil {
			return false, err
		}
		leave()
	}
	return more, nil
}

// heldOpen reports whether a writer is known to have a file open, and warns if that has held it up for long.
func (f *Folder) heldOpen(ctx context.Context, s *Sighting) bool {
	open, _ := fsys.BeingWritten(f.Fence, s.Path)
	if open && !s.told && time.Since(s.Since) > f.Settle+f.ForgetAfter {
		s.told = true
		reading.TaskOf(ctx).Warn("a file waits for its writer", fmt.Errorf("%s does not change, and a process has it open for writing: let that close it", s.Path))
	}
	return open
}

// leavesOut reports whether a file is neither to be read nor to be taken away.
func (f *Folder) leavesOut(s *Sighting) bool { return s.outside || s.ignored || f.isTooOld(s) }

func (f *Folder) isTooOld(s *Sighting) bool { return f.IsTooOld(s.Modified) }

// ignores reports whether a file or a directory above it is excluded or hidden, or is named like one that is being
// written.
func (f *Folder) ignores(v *folderView, path string) bool {
	rel, _ := filepath.Rel(v.root, path)
	names := strings.Split(strings.ToLower(filepath.ToSlash(rel)), "/")
	return f.Excludes(path) || slices.ContainsFunc(names, func(name string) bool {
		return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "~$") || strings.HasSuffix(name, "~") || name == "_temporary" ||
			slices.Contains([]string{".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload"}, filepath.Ext(name))
	})
}

// A TidiedFolder has Delete or MoveTo. A Releaser costs snapshots while it is idle, so others are none.
type TidiedFolder struct{ *Folder }

// Release implements connect.Releaser. The next listing acts on it, which knows where the files are.
func (f TidiedFolder) Release(_ context.Context, positions map[string]End) error {
	f.released.Store(&positions)
	return nil
}

// Close implements io.Closer.
func (f TidiedFolder) Close() error {
	for _, s := range f.Taken {
		s.File.Close()
	}
	return nil
}

// Hold opens a file that is to be taken away, unless it is known to have no writer, and returns its path.
func (f *Folder) Hold(s *Sighting) string {
	_, known := fsys.BeingWritten(f.Fence, s.Path)
	if !known && s.File == nil && len(f.Taken) < 256 && runtime.GOOS != "windows" { // which removes no open file
		s.File, _ = f.Fence.Open(s.Path) // checkTaken takes nil
		s.Since, f.Taken = time.Now(), append(f.Taken, s)
	}
	return s.Path
}

// tidy takes the files of a partition away if it is released, and reports whether they are gone.
func (f *Folder) tidy(ctx context.Context, v *folderView, name string, homes []*Sighting) (gone bool) {
	released := f.released.Load()
	if len(homes) == 0 || released == nil || (*released)[name].File == nil || !IsFinished((*released)[name]) {
		return false
	}
	gone = true
	for _, s := range homes {
		if now, err := fsys.StatFile(s.Path); err != nil || now != s.Stat || s.holds != name || f.leavesOut(s) || f.heldOpen(ctx, s) {
			gone = false
		} else if err := f.TakeAway(v.root, f.Hold(s)); err != nil {
			if cause := cmp.Or(errors.Unwrap(err), err).Error(); cause != f.warned {
				f.warned = cause
				reading.TaskOf(ctx).Warn("the source cannot take away a file that it has read, will retry", err)
			}
			return false
		}
	}
	return gone
}
