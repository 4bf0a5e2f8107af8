package follow

import (
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/fsnotify/fsnotify"

	"github.com/askback/askback/connect/files/internal/fsys"
)

// A watcher wakes readers and listings at events of the file system. It only makes them quicker: a
// survey looks at all files, so an event that is never sent costs time and no record. That is why its
// errors are dropped, such as that the system allows no more watches.
//
// A write to a file that is being read concerns only its reader. Any other change calls for a survey.
type watcher struct {
	news    func() // wakes the listings
	Events  *fsnotify.Watcher
	added   map[string]dirID // by path; a directory with two paths is in WatchList under one
	tops    map[string]dirID // see displaced
	stirred atomic.Bool      // there has been an event since the last survey began
	running sync.WaitGroup
	stopped bool

	// All by real path.
	paths   sync.Mutex
	files   map[string]watched // of the last survey
	written map[string]bool    // since that began
}

type watched struct {
	reader *generation // nil: a write calls for a survey
	urgent bool        // at once
}

// relist asks for a listing with a survey.
func (w *watcher) relist() {
	w.stirred.Store(true)
	w.news()
}

// begin precedes a survey.
func (w *watcher) begin() {
	w.paths.Lock()
	defer w.paths.Unlock()
	w.stirred.Store(false)
	clear(w.written)
}

// watch watches the directories of a survey. It reports whether events tell of all changes in them
// since that began.
func (w *watcher) watch(s *survey, claims []*claim) (complete bool) {
	files := make(map[string]watched, len(s.files))
	for _, f := range s.files {
		files[f.real] = watched{urgent: f.role == roleLive && (f.content == nil || f.partial) || f.content != nil && f.damage != nil}
	}
	for _, c := range claims {
		if c.home != nil && c.ended {
			files[c.home.real] = watched{urgent: true}
		} else if c.home != nil {
			files[c.home.real] = watched{reader: c.of}
		}
	}
	w.paths.Lock()
	w.files = files
	for path := range w.written {
		w.wake(path)
	}
	w.paths.Unlock()
	if w.stopped {
		return false
	} else if w.Events == nil {
		events, err := fsnotify.NewWatcher()
		if err != nil {
			return false
		}
		w.Events, w.written = events, map[string]bool{}
		w.running.Go(w.run)
	}
	watched, added := map[string]bool{}, make(map[string]dirID, len(s.dirs))
	for dir := range s.dirs {
		added[dir] = idOf(dir)
	}
	for _, dir := range w.Events.WatchList() {
		// A watch stays with its directory when one above that is renamed.
		id, wanted := added[dir]
		watched[dir] = wanted && id == w.added[dir]
		if !watched[dir] {
			_ = w.Events.Remove(dir)
		}
	}
	complete = !s.blind
	for dir, id := range added {
		complete = complete && watched[dir] && !w.stirred.Load() && fsys.SendsEvents(dir)
		if !watched[dir] && w.Events.Add(dir) != nil {
			delete(added, dir)
		} else if id != w.added[dir] {
			w.news() // something may have happened since the survey
		}
	}
	w.added = added
	w.tops = topsOf(s, added)
	return complete
}

// A dirID tells a directory from another one that has had its path. It is zero for a missing one.
type dirID struct {
	inode fsys.Inode
	born  int64
}

func idOf(dir string) dirID {
	stat, _ := fsys.StatFile(dir) // a survey reports what is wrong
	return dirID{stat.Inode, stat.Born}
}

// topsOf returns the paths of a survey's directories that lie in no watched one, and where they have led.
func topsOf(s *survey, watched map[string]dirID) map[string]dirID {
	tops := map[string]dirID{}
	for dir, id := range watched {
		if _, below := watched[filepath.Dir(dir)]; !below {
			tops[dir] = id
		}
	}
	for path, real := range s.entered { // they may lead through links
		if s.entered[filepath.Dir(path)] == "" || path == "." {
			tops[path] = watched[real]
		}
	}
	return tops
}

// displaced reports whether a path leads to another directory than the watched one. No event tells that a directory
// above was renamed, or a link there repointed. We do not watch those: they may be as busy as /tmp.
func (w *watcher) displaced() bool {
	for path, id := range w.tops {
		if idOf(path) != id {
			return true
		}
	}
	return false
}

// assign has the writes to a file wake a new generation's reader.
func (w *watcher) assign(path string, g *generation) {
	w.paths.Lock()
	defer w.paths.Unlock()
	if w.files != nil {
		w.files[path] = watched{reader: g}
	}
}

// wake passes on a write. The caller holds paths.
func (w *watcher) wake(path string) {
	switch f, known := w.files[path]; {
	case f.reader != nil:
		f.reader.wake()
	case f.urgent:
		w.relist()
	case known:
		w.stirred.Store(true)
	}
}

// grown returns the generations whose files were written since the last call or survey.
func (w *watcher) grown() (all []*generation) {
	w.paths.Lock()
	defer w.paths.Unlock()
	for path := range w.written {
		if g := w.files[path].reader; g != nil {
			all = append(all, g)
		}
	}
	clear(w.written)
	return all
}

func (w *watcher) take(e fsnotify.Event) {
	path := filepath.Clean(e.Name)
	w.paths.Lock()
	defer w.paths.Unlock()
	switch w.wake(path); {
	case e.Op == fsnotify.Write:
		w.written[path] = true
	case e.Op == fsnotify.Chmod:
		w.stirred.Store(true)
	default:
		w.relist()
	}
}

func (w *watcher) run() {
	for {
		select {
		case e, open := <-w.Events.Events:
			if !open {
				return
			}
			w.take(e)
		case <-w.Events.Errors: // such as an overflow of the queue
			w.relist()
		}
	}
}

func (w *watcher) stopWatching() {
	if w.stopped = true; w.Events != nil {
		_ = w.Events.Close() // it has only read
		w.running.Wait()
	}
}
