package files

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/fsnotify/fsnotify"
)

// A watcher wakes readers and the listing at events of the file system. It only makes them quicker:
// each listing looks at all files, so an event that is lost or never sent costs a second. That is
// why its errors are dropped, such as that the system allows no more watches.
type watcher struct {
	news    chan struct{}                            // for the listing
	readers atomic.Pointer[map[string]chan struct{}] // who wants to know of a write, by real path
	events  *fsnotify.Watcher
	added   map[string]bool // a directory with two paths is in WatchList under one
	running sync.WaitGroup
}

// watch watches the directories of a survey.
func (w *watcher) watch(s *survey, claims []*claim) {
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
			return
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
	for dir := range s.dirs {
		if added[dir] = watched[dir] || w.events.Add(dir) == nil; added[dir] && !w.added[dir] {
			signal(w.news) // something may have happened since the survey
		}
	}
	w.added = added
}

func (w *watcher) run() {
	for {
		select {
		case e, open := <-w.events.Events:
			if !open {
				return
			}
			signal((*w.readers.Load())[filepath.Clean(e.Name)])
			if e.Op&^(fsnotify.Write|fsnotify.Chmod) != 0 {
				signal(w.news)
			}
		case <-w.events.Errors:
			signal(w.news)
		}
	}
}

// Wait implements connect.Waiter.
func (w *watcher) Wait(ctx context.Context) error {
	select {
	case <-w.news:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *watcher) stopWatching() error {
	if w.events == nil {
		return nil
	}
	defer w.running.Wait()
	return w.events.Close()
}
