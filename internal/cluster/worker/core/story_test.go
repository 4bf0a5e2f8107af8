package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/storytest"
)

// TestStories shows what a worker does with its tasks.
func TestStories(t *testing.T) {
	storytest.Run(t, func(t *testing.T) storytest.Site {
		s := newSite(t)
		s.env.heartbeats = true
		return s.perform
	})
}

func (s *site) perform(verb string, args []string) []string {
	switch verb {
	case "ready":
		s.Ready()
	case "assign", "stop", "activate":
		a := &cluster.Assignment{Stop: verb == "stop", Revivals: s.Assignment().Revivals}
		if verb == "activate" {
			a.Revivals++
		}
		if _, err := fmt.Sscan(args[0], &a.Revision); err != nil {
			return []string{err.Error()}
		}
		for _, t := range args[1:] {
			a.Tasks = append(a.Tasks, alias(t))
		}
		s.env.refuses = strings.Contains(strings.Join(args, " "), "unknown")
		if ok, err := s.Assign(a); !ok || err != nil {
			s.env.note("in force: %v, %v", ok, err)
		}
	case "over", "fenced":
		for _, task := range args {
			s.Over(s.now, alias(task), verb == "fenced")
		}
	case "pass":
		d, err := time.ParseDuration(args[0])
		if err != nil {
			return []string{err.Error()}
		}
		s.now = s.now.Add(d)
	default:
		return []string{"unknown command"}
	}
	o := s.Step(s.now)
	if o.Done || o.Fenced {
		s.env.note("the worker ends: done %v, fenced %v %s", o.Done, o.Fenced, o.Task)
	}
	if !o.Wake.IsZero() {
		s.env.note("wake after %v", o.Wake.Sub(s.now))
	}
	done := s.env.done
	s.env.done = nil
	return done
}
