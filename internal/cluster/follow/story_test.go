package follow

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/storytest"
)

// TestStories shows the requests of a follower, and the entries that it passes on.
func TestStories(t *testing.T) {
	storytest.Run(t, func(t *testing.T) storytest.Site {
		s := newSite(t)
		s.Follower = New(s.now, Times{Retry: 5 * time.Millisecond, Poll: time.Second, Audit: 4 * time.Second})
		return s.perform
	})
}

func (s *site) perform(verb string, args []string) []string {
	s.requests, s.steps = nil, nil
	switch verb {
	case "put", "delete":
		for _, key := range args {
			s.put(key, verb == "delete")
		}
	case "expire": // no marker of a deleted key is kept, or the newest writes are lost
		for _, key := range args {
			delete(s.leader.entries, key)
		}
	case "back": // the bucket has an older entry of the key
		e := s.leader.entries[args[0]]
		e.Revision--
		s.leader.entries[args[0]] = e
	case "lag":
		s.lag()
	case "current":
		s.replica = nil
	case "fail":
		s.fails = errors.New("no answer")
	case "answer":
		s.fails = nil
	case "hint":
		s.Hint(s.now, s.leader.newest)
	case "pass":
		d, err := time.ParseDuration(args[0])
		if err != nil {
			return []string{err.Error()}
		}
		s.pass(d)
	default:
		return []string{"unknown command"}
	}
	return s.take()
}

// take returns the requests, with how often each was repeated, and the entries that were passed on.
func (s *site) take() (all []string) {
	for len(s.steps) > 0 {
		n := 1
		for n < len(s.steps) && s.steps[n] == s.steps[0] {
			n++
		}
		text := fmt.Sprintf("%s %s", []string{"wait", "read the newest revision", "read", "ask the leader for"}[s.steps[0].Request], s.steps[0].Key)
		if s.steps[0].Request == Read {
			text = fmt.Sprintf("read from %d on", s.steps[0].From)
		}
		if n > 1 {
			text += fmt.Sprintf(", %d times", n)
		}
		all = append(all, strings.TrimSpace(text))
		s.steps = s.steps[n:]
	}
	for _, e := range s.passed {
		all = append(all, fmt.Sprintf("pass on %s at %d, gone %v", e.Key, e.Revision, e.Gone))
	}
	s.passed = nil
	if s.CaughtUp() != s.complete {
		all, s.complete = append(all, "it has caught up"), true
	}
	return all
}
