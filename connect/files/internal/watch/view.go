package watch

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/source"
)

// A folderView is the files of a folder that its lister has not folded. It also has those that are not to
// be read, since a known file may have such a name.
type folderView struct {
	root    string
	rootID  uint64
	byPath  map[string]*Sighting
	byInode map[uint64][]*Sighting
	outside map[string]bool // the paths that lead out of the fence, also to other things than files

	moved  string    // see movedBelow
	inside fsys.Yard // open while the view is made
}

// openView returns a view without files, which the caller closes.
func (f *Folder) openView() (*folderView, error) {
	v := &folderView{root: filepath.Clean(f.Patterns[0]), outside: map[string]bool{}}
	v.byPath, v.byInode = map[string]*Sighting{}, map[uint64][]*Sighting{}
	info, err := os.Stat(v.root)
	if err != nil && strings.ContainsAny(v.root, `*?[{`) {
		base, _ := doublestar.SplitPattern(filepath.ToSlash(v.root))
		v.root = filepath.FromSlash(base)
		info, err = os.Stat(v.root)
	}
	switch {
	case fsys.Absent(err):
		return nil, bolt.Outage(fmt.Errorf("the folder %s is missing: make it, or mount it", v.root))
	case err != nil:
		return nil, err
	case !info.IsDir():
		return nil, fmt.Errorf("%s is no directory: give Watch a directory or a glob", v.root)
	}
	stat, err := fsys.StatFile(v.root)
	if err != nil {
		return nil, err
	}
	v.rootID = stat.Inode.Number ^ uint64(stat.Born) // the roots of all disks have one number
	if v.moved, err = f.movedBelow(v.root); err != nil {
		return nil, err
	}
	if !f.FollowLinks {
		v.inside, err = f.Fence.Enter()
	}
	return v, err
}

func (v *folderView) close() {
	if v.inside.Root != nil {
		v.inside.Root.Close()
	}
}

func (v *folderView) add(s *Sighting) {
	if v.byPath[s.Path] == nil {
		s.claimed = false
		v.byPath[s.Path] = s
		v.byInode[s.Inode.Number] = append(v.byInode[s.Inode.Number], s)
	}
}

// keyOf returns the lister's key of a path. It is that within the folder, so the folder may move.
func (v *folderView) keyOf(path string) string {
	return filepath.ToSlash(strings.TrimPrefix(path, strings.TrimSuffix(v.root, separator)+separator))
}

const separator = string(filepath.Separator)

func (v *folderView) idOf(path string, size, modified int64) listing.ID {
	return listing.ID{Key: v.keyOf(path), Version: strconv.FormatInt(size, 16) + "." + strconv.FormatInt(modified, 16)}
}

// sight returns the regular file at a path, or nil. Before is its last sighting, which is kept if it still holds.
func (f *Folder) sight(v *folderView, path string, before *Sighting) (*Sighting, error) {
	if v.moved != "" && strings.HasPrefix(path, v.moved) {
		return nil, nil
	}
	stat, err := fsys.StatFile(path)
	s := before
	same := s != nil && s.Stat == stat
	// A file that was inside needs no second look: the fence is asked again when it is opened.
	if (!same || s.outside) && v.inside.LeadsOut(path) {
		v.outside[path] = true
	} else if err != nil && !fsys.Absent(err) && !f.Excludes(path) {
		return nil, err
	}
	if !stat.Regular {
		return nil, nil
	}
	if !same {
		s = &Sighting{Stat: stat, Path: path, fence: f.Fence, Since: time.Now(), ignored: f.ignores(v, path)}
		s.id = v.idOf(path, stat.Bytes, stat.Modified)
	}
	s.outside = v.outside[path]
	return s, nil
}

// lookAtAll returns a view of all files, also the folded ones. Any goroutine may call it.
func (f *Folder) lookAtAll() (*folderView, error) {
	v, err := f.openView()
	if err != nil {
		return nil, err
	}
	defer v.close()
	paths, err := f.findWithLinks(nil)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		s, err := f.sight(v, path, nil)
		if err != nil {
			return nil, err
		}
		if s != nil {
			v.add(s)
		}
	}
	return v, nil
}

// look has the lister take a round.
func (f *Folder) look(ctx context.Context, known connect.Known[End]) (*folderView, listing.Round, error) {
	r := listing.Round{Notes: source.NotesOf(ctx), Known: make(map[listing.ID]bool, len(known.Positions))}
	r.Mine = known.Mine
	v, err := f.openView()
	if err != nil {
		return nil, r, err
	}
	defer v.close()
	for name, at := range known.Positions {
		d := DeliveryOf(name, at)
		r.Known[v.idOf(d.path, at.File.Size, d.modified)] = true
	}
	seen := make(map[string]*Sighting, len(f.Seen))
	r.Store = func(ctx context.Context, after, last string) iter.Seq2[[]listing.Object, error] {
		return f.pages(ctx, r, v, seen, after, last)
	}
	f.lister.Address = func(key string) string { return filepath.Join(v.root, key) }
	if err := f.lister.List(r.Notes.Untimed(), r); err != nil {
		return nil, r, err
	}
	for o := range f.lister.Ahead() {
		s := o.Of.(*Sighting)
		seen[s.Path] = s
		v.add(s)
	}
	f.Seen = seen
	f.skipped.Tell(ctx, f.lister.Address, "its name is hidden or temporary: rename it if it is complete, or "+
		"else Exclude it")
	return v, r, nil
}

// pageFiles is how many files are looked at in one go.
const pageFiles = 1000

// pages is the listing.Store of the folder. It adds all files to seen, and to the view those that are not to be read.
func (f *Folder) pages(ctx context.Context, r listing.Round, v *folderView, seen map[string]*Sighting,
	after, last string) iter.Seq2[[]listing.Object, error] {
	return func(yield func([]listing.Object, error) bool) {
		paths, err := f.findBetween(v, after, last)
		if err != nil {
			yield(nil, err)
			return
		}
		for some := range slices.Chunk(paths, pageFiles) {
			page := make([]listing.Object, 0, len(some))
			for _, path := range some {
				s, err := f.sight(v, path, f.Seen[path])
				if err != nil {
					yield(nil, err)
					return
				}
				if s != nil {
					seen[path] = s
					page = append(page, f.describe(r, v, s))
				}
			}
			if !yield(page, ctx.Err()) {
				return
			}
		}
	}
}

// findBetween returns the paths with keys behind after and up to last, sorted. It enters no other directories.
func (f *Folder) findBetween(v *folderView, after, last string) ([]string, error) {
	isBetween := func(key string) bool { return key > after && (last == "" || key <= last) }
	var keep func(path string) bool
	if after != "" || last != "" {
		keep = func(path string) bool {
			key := v.keyOf(path)
			return isBetween(key) || isBetween(key+"/") || strings.HasPrefix(after, key+"/")
		}
	}
	paths, err := f.findWithLinks(keep)
	paths = slices.DeleteFunc(paths, func(path string) bool { return !isBetween(v.keyOf(path)) })
	slices.SortFunc(paths, func(a, b string) int { return strings.Compare(filepath.ToSlash(a), filepath.ToSlash(b)) })
	return slices.Compact(paths), err
}

// abandonedAfter is how long a file under a hidden or temporary name may rest before it is reported.
const abandonedAfter = 5 * time.Minute

func (f *Folder) describe(r listing.Round, v *folderView, s *Sighting) listing.Object {
	o := s.object()
	o.Skip = s.Bytes == 0 || f.leavesOut(s)
	if !o.Skip {
		return o
	}
	v.add(s)
	isOld := func(t int64) bool { return time.Since(time.Unix(0, t)) > abandonedAfter }
	rests := isOld(s.Modified) && (isOld(s.Born) || time.Since(s.Since) >= f.Settle+f.ForgetAfter)
	if rests && s.ignored && s.Bytes > 0 && !f.isTooOld(s) && !f.Excludes(s.Path) && !listing.IsMarker(o.Key) {
		f.skipped.Add(r, o.Key)
	}
	return o
}

func (s *Sighting) object() listing.Object {
	o := listing.Object{ID: s.id, Size: s.Bytes, Time: s.Modified, Born: s.Born, Of: s}
	if s.Born == 0 { // the file system does not tell
		o.Born = s.Modified
	}
	switch {
	case s.Inode.Number == 0:
	case s.Born == 0: // a later file may get the inode
		o.Identity = listing.IdentityOf(s.Inode.Number, uint64(s.Modified), uint64(s.Bytes))
	default:
		o.Identity = listing.IdentityOf(s.Inode.Number, uint64(s.Born))
	}
	return o
}

// fold has the lister fold the files that are dealt with. It returns the partitions without those that it has folded
// under all their names. Read has the names of the partitions that have ended.
func (f *Folder) fold(r listing.Round, all []connect.Partition[End],
	read map[string][]*Sighting) []connect.Partition[End] {
	fate := func(o *listing.Object) listing.Fate {
		switch s := o.Of.(*Sighting); {
		case !s.claimed:
			return s.fate
		case read[s.holds] == nil:
			return listing.Pending
		case r.Notes.GivenUp[s.holds]:
			return listing.GivenUp
		}
		return listing.Read
	}
	folded := map[*Sighting]bool{}
	for _, o := range f.lister.Fold(r, len(all) >= f.Most, fate) {
		folded[o.Of.(*Sighting)] = true
	}
	return slices.DeleteFunc(all, func(p connect.Partition[End]) bool {
		names := read[p.Name]
		return names != nil && !slices.ContainsFunc(names, func(s *Sighting) bool { return !folded[s] })
	})
}
