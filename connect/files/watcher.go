package files

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/fsnotify/fsnotify"

	"github.com/askback/askback/internal/base/routine"
)

// A watcher wakes readers and the listing at events of the file system. It only makes them quicker:
// a survey looks at all files, so an event that is never sent costs time and no record. That is why
// its errors are dropped, such as that the system allows no more watches.
type watcher struct {
	news    chan struct{}                            // for the listing
	readers atomic.Pointer[map[string]chan struct{}] // who wants to know of a write, by real path
	events  *fsnotify.Watcher
	added   map[string]bool // a directory with two paths is in WatchList under one
	stirred atomic.Bool     // there has been an event since the last listing began
	running sync.WaitGroup
}

// relist asks for a listing with a survey.
func (w *watcher) relist() {
	w.stirred.Store(true)
	routine.Wake(w.news)
}

// watch watches the directories of a survey. It reports whether events tell of all changes in them
// since that began.
func (w *watcher) watch(s *survey, claims []*claim) (complete bool) {
	readers := make(map[string]chan struct{}, len(s.files))
	for _, f := range s.files {
		if f.role == roleLive {
			readers[f.real] = nil // of another task, unless it is claimed
			if f.content == nil || f.partial {
				readers[f.real] = w.news
			}
		}
	}
	for _, c := range claims {
		if c.home != nil && c.ended {
			readers[c.home.real] = w.news
		} else if c.home != nil {
			readers[c.home.real] = c.of.wake
		}
	}
	w.readers.Store(&readers)
	if w.events == nil {
		events, err := fsnotify.NewWatcher()
		if err != nil {
			return false
		}
		w.events = events
		w.running.Go(w.run)
	}
	watched, added := map[string]bool{}, make(map[string]bool, len(s.dirs))
	for _, dir := range w.events.WatchList() {
		if _, wanted := s.dirs[dir]; !wanted {
			_ = w.events.Remove(dir)
		}
		watched[dir] = true
	}
	complete = !s.blind
	for dir := range s.dirs {
		complete = complete && watched[dir] && !w.stirred.Load() && sendsEvents(dir)
		if added[dir] = watched[dir] || w.events.Add(dir) == nil; added[dir] && !w.added[dir] {
			routine.Wake(w.news) // something may have happened since the survey
		}
	}
	w.added = added
	return complete
}

func (w *watcher) run() {
	for {
		select {
		case e, open := <-w.events.Events:
			if !open {
				return
			}
			w.stirred.Store(true)
			routine.Wake((*w.readers.Load())[filepath.Clean(e.Name)])
			if e.Op&^(fsnotify.Write|fsnotify.Chmod) != 0 {
				routine.Wake(w.news)
			}
		case <-w.events.Errors: // such as an overflow of the queue
			w.relist()
		}
	}
}

// Wait implements connect.Waiter.
func (w *watcher) Wait(ctx context.Context) error {
	routine.Await(ctx, w.news)
	return ctx.Err()
}

func (w *watcher) stopWatching() error {
	if w.events == nil {
		return nil
	}
	defer w.running.Wait()
	return w.events.Close()
}
