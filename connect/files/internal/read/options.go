package read

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/stored/rules"
)

// Options are the settings of a source.
type Options struct {
	fsys.Selection
	Records  fsys.Records
	AtOnce   int
	Since    time.Time
	SkipLost bool
}

// IsTooOld reports whether Since leaves out a file with a time of modification, in nanoseconds since 1970.
func (s *Options) IsTooOld(modified int64) bool { return time.Unix(0, modified).Before(s.Since) }

// NewSource returns the default options, and the source that has them.
func NewSource(f fsys.Records, patterns []string) (*Options, *connect.Source[source.InPlace]) {
	f.Folders = true
	s := &Options{Selection: fsys.Selection{Patterns: slices.Clone(patterns)}, Records: f, AtOnce: 1}
	return s, connect.NewSource(s.NewInput)
}

// NewInput returns the input of a task.
func (s *Options) NewInput(task bolt.Task) (connect.Input[source.InPlace, scan.End[Evidence]], error) {
	if s.AtOnce < 1 {
		return nil, fmt.Errorf("AtOnce(%d): give 1 or more", s.AtOnce)
	}
	if err := s.CheckFor(task); err != nil {
		return nil, err
	}
	if _, err := s.Records.Check(); err != nil {
		return nil, err
	}
	strict := rules.Rules(task.Rules).RefusesRisks()
	links := s.Selection
	links.FollowLinks = links.FollowLinks || !strict
	return &Input{Options: s, Fence: links.FenceFor, KeepsTime: strict, topology: task.Topology}, nil
}
