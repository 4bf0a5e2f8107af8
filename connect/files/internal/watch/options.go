package watch

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/read"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/stored/rules"
)

const defaultSettle = 5 * time.Second

// Options are the settings of a source.
type Options struct {
	*read.Options
	Settle        time.Duration
	Remove        bool
	MoveTo        *string
	ForgetAfter   time.Duration // a file that is missing may be on its way to another name
	Waiting, Most int           // files of a task: those that are not read yet, and all
}

// NewSource returns the default options, and the source that has them.
func NewSource(f fsys.Records, folder string) (*Options, *connect.Source[source.InPlace]) {
	reads, _ := read.NewSource(f, []string{folder})
	s := &Options{Options: reads, Settle: defaultSettle, ForgetAfter: time.Minute, Waiting: 1000, Most: 20_000}
	return s, connect.NewSource(s.NewInput)
}

// NewInput returns the input of a task.
func (s *Options) NewInput(task bolt.Task) (connect.Input[source.InPlace, End], error) {
	switch {
	case s.Patterns[0] == "":
		return nil, errors.New("the folder is empty: give a directory or a glob")
	case s.Settle < 0:
		return nil, fmt.Errorf("Settle(%v): give 0 or more", s.Settle)
	case s.MoveTo != nil && s.Remove:
		return nil, errors.New("the source has both Delete and MoveTo: leave one out")
	case s.MoveTo != nil && (*s.MoveTo == "" || task.Strategy.InCluster && !filepath.IsAbs(*s.MoveTo)):
		return nil, fmt.Errorf("MoveTo(%q): give a directory, on a cluster by its absolute path", *s.MoveTo)
	}
	reads, err := s.Options.NewInput(task)
	if err != nil {
		return nil, err
	}
	f := &Folder{Options: s, reads: reads.(*read.Input), topology: task.Topology}
	f.strict = rules.Rules(task.Rules).RefusesRisks()
	f.lister = listing.New(listing.Config{
		Task: task.Alias.Index, Tasks: task.Parallel, Most: s.Most, Tidy: s.Remove || s.MoveTo != nil,
		Choice: fmt.Sprint(s.Patterns, s.Match), Renew: "touch it", SkipLate: s.SkipLost || !f.strict,
	})
	if !s.FollowLinks {
		f.Fence = fsys.FenceOf(s.Patterns[0])
	}
	f.reads.Fence = func(string) fsys.Fence { return f.Fence }
	f.reads.KeepsTime = false // a delivery may be touched
	if f.lister.Tidy {
		return TidiedFolder{f}, nil
	}
	return f, nil
}
