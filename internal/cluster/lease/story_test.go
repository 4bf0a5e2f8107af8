package lease

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/storytest"
)

// TestStories shows the requests of a candidate, of a holder and of a write, as the bucket answers.
func TestStories(t *testing.T) {
	storytest.Run(t, func(*testing.T) storytest.Site {
		s := &site{now: began}
		return s.perform
	})
}

// A site is a machine, and its outstanding request.
type site struct {
	now       time.Time
	candidate *Candidate
	holder    *Holder
	write     *Write
	asked     Request
}

// perform begins a machine, or answers its request. The request that follows is shown.
func (s *site) perform(verb string, args []string) []string {
	given := map[string]string{}
	for _, arg := range args {
		key, value, _ := strings.Cut(arg, "=")
		given[key] = value
	}
	number := func(key string) uint64 { n, _ := strconv.ParseUint(given[key], 10, 64); return n }
	duration := func(key string) time.Duration { d, _ := time.ParseDuration(given[key]); return d }
	_, gone := given["gone"]
	v := Value{Revision: number("revision"), Gone: gone, Claim: Claim{Name: given["name"], Nonce: given["nonce"], TTL: duration("ttl"), Epoch: number("epoch")}}
	if _, damaged := given["damaged"]; damaged {
		v.Damaged = errors.New("not JSON")
	}
	err := map[string]error{"": nil, "unknown": cluster.ErrUnknown, "conflict": ErrConflict, "full": cluster.ErrFull, "other": errors.New("no right")}[given["error"]]
	sent := s.now
	s.now = s.now.Add(duration("after"))
	switch verb {
	case "candidate":
		*s = site{now: s.now, candidate: NewCandidate(Claim{Name: "me", Nonce: "mine", TTL: 3 * time.Second})}
	case "write":
		*s = site{now: s.now, write: NewWrite(7)}
	case "answer":
		s.answer(sent, v, err)
		if _, woken := given["wake"]; woken { // the lease has changed since
			s.candidate.Wake()
		}
	default:
		return []string{"unknown command"}
	}
	return s.next()
}

func (s *site) answer(sent time.Time, v Value, err error) {
	switch {
	case s.candidate != nil:
		switch s.asked {
		case ReadLease:
			s.candidate.LeaseRead(s.now, v, err)
		case WriteLease:
			s.candidate.LeaseWritten(s.now, sent, v.Revision, err)
		case ReadEpoch:
			s.candidate.EpochRead(s.now, v, err)
		case WriteEpoch:
			s.candidate.EpochWritten(s.now, v.Revision, err)
		}
	case s.holder != nil:
		switch s.asked {
		case ReadLease:
			s.holder.LeaseRead(s.now, v, err)
		case WriteLease:
			s.holder.LeaseWritten(s.now, sent, v.Revision, err)
		case ReadEpoch:
			s.holder.EpochRead(s.now, v, err)
		}
	case s.asked == Store:
		s.write.Stored(s.now, v.Revision, err)
	case s.asked == ReadEpoch:
		s.write.EpochRead(s.now, v, err)
	}
}

// next waits until there is a request, or the machine is over. A candidate that waits for long shows it, since it can be woken.
func (s *site) next() (lines []string) {
	note := func(format string, args ...any) {
		lines = append(lines, fmt.Sprintf("%6v ", s.now.Sub(began).Round(time.Microsecond))+fmt.Sprintf(format, args...))
	}
	for {
		var step Step
		switch {
		case s.candidate != nil:
			step = s.candidate.Next(s.now)
		case s.holder != nil:
			step = s.holder.Next(s.now)
		default:
			step = s.write.Next(s.now)
			if revision, err := s.write.Outcome(); step.Request == Over {
				note("over: revision %d, %v", revision, err)
				return lines
			}
		}
		switch s.asked = step.Request; s.asked {
		case Wait:
			note("wait for %v", step.At.Sub(s.now))
			s.now = step.At
			continue
		case Over:
			if s.candidate != nil {
				s.holder, s.candidate = s.candidate.Holder(), nil
				note("lead epoch %d, fence %d, until %v", s.holder.Epoch, s.holder.Fence, s.holder.Until().Sub(began))
				continue
			}
			note("over: %v", s.holder.Err())
			return lines
		}
		name := map[Request]string{ReadLease: "read the lease", WriteLease: "write the lease", ReadEpoch: "read the epoch", WriteEpoch: "write the epoch", Store: "store"}[s.asked]
		text := fmt.Sprintf("%s at revision %d", name, step.Revision)
		if s.asked == WriteLease || s.asked == WriteEpoch {
			text += fmt.Sprintf(", TTL %v, epoch %d", step.Claim.TTL, step.Claim.Epoch)
		}
		if s.holder != nil {
			text += fmt.Sprintf(", answer before %v; leads until %v, full %v", step.At.Sub(began), s.holder.Until().Sub(began), s.holder.Full())
		}
		note("%s", text)
		return lines
	}
}
