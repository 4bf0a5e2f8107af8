package core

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

// TestStories shows what a manager does with its process, and how it reports it.
func TestStories(t *testing.T) {
	storytest.Run(t, func(*testing.T) storytest.Site {
		s := &slotSite{now: time.Date(2026, 11, 21, 8, 0, 0, 0, time.UTC), pid: 100, logins: 10 * time.Second}
		return s.perform
	})
}

// A slotSite is a manager with its surroundings.
type slotSite struct {
	*Manager
	now      time.Time
	done     []string
	status   string // as it was shown last
	pid      int
	fails    error         // of Start
	spare    bool          // a spare process waits
	stopped  bool          // the process is stopped by a signal
	late     bool          // the supervisor itself is
	cut      bool          // nothing can be sent to the process
	silent   bool          // it sends no heartbeats
	slow     bool          // the program and the login come only with the command prepared
	logins   time.Duration // how long they last
	asked    func()        // answers Prepare and RefreshLogin
	assigned uint64        // revision that the process has received
	limited  *Desired
	pulse    Pulse
}

func (s *slotSite) note(format string, args ...any) {
	s.done = append(s.done, fmt.Sprintf(format, args...))
}

func (s *slotSite) Prepare(w *Desired) {
	s.note("prepare %s for %s", w.Record.Artefact.SHA256, w)
	s.asked = func() { s.Prepared(s.now, Prepared{Program: w.Record.Artefact.SHA256, Login: s.login(w)}) }
}
func (s *slotSite) Offer(q *cluster.Offer) { s.note("offer %v", q.Tasks) }
func (s *slotSite) RefreshLogin(w *Desired) {
	s.note("ask for a login for %s", w)
	s.asked = func() { s.Prepared(s.now, Prepared{Login: s.login(w)}) }
}

// login returns one for the desired tasks.
func (s *slotSite) login(w *Desired) *Login {
	if s.open {
		return nil
	}
	return &Login{Tasks: w.Tasks(), Issued: s.now, Until: s.now.Add(s.logins)}
}

func (s *slotSite) Spare(*Desired) bool { return s.spare }
func (s *slotSite) Limit(w *Desired) {
	if s.limited != w { // it does so with each step
		s.note("adapt the limits for %s", w)
		s.limited = w
	}
}
func (s *slotSite) Terminate()               { s.note("terminate") }
func (s *slotSite) Kill()                    { s.note("kill") }
func (s *slotSite) Stopped() bool            { return s.stopped }
func (s *slotSite) Detection() time.Duration { return cluster.MostDetection }
func (s *slotSite) Steady(now time.Time) (time.Time, bool) {
	return s.pulse.Steady(now)
}
func (s *slotSite) Event(k cluster.EventKind, text string) { s.note("event %s: %s", k, text) }
func (s *slotSite) Log(text string, err error) {
	if err != nil {
		text += ": " + err.Error()
	}
	s.note("log %s", text)
}

func (s *slotSite) Start(w *Desired, a *cluster.Assignment) (Run, error) {
	s.note("start with %s", assigned(a))
	s.pid++
	s.assigned = a.Revision
	return Run{PID: s.pid, Started: s.now}, s.fails
}

func (s *slotSite) Send(a *cluster.Assignment, login bool) bool {
	s.note("send %s, login %v", assigned(a), login)
	if !s.cut {
		s.assigned = a.Revision
	}
	return !s.cut
}

func assigned(a *cluster.Assignment) string {
	text := fmt.Sprintf("revision %d, epoch %d: %v, active %v, quiesce %v, level %q", a.Revision, a.Epoch, Names(a.Tasks), a.Active, a.Quiesce, a.Level.Name)
	if a.Lost != nil {
		text += fmt.Sprintf(", lost at %s, seen %s: %s", clock(a.Lost.DetectedAt), clock(a.Lost.LastSeen), a.Lost.Cause)
	}
	return text
}

func clock(at time.Time) string { return at.Format("04:05.0") }

// perform carries out a command: its words are the fields that differ from their usual values.
func (s *slotSite) perform(verb string, args []string) []string {
	given := map[string]string{}
	for _, arg := range args {
		key, value, _ := strings.Cut(arg, "=")
		given[key] = strings.ReplaceAll(value, "_", " ")
	}
	has := func(key string) bool { _, ok := given[key]; return ok }
	number := func(key string) int { n, _ := strconv.Atoi(given[key]); return n }
	login := func() *Login {
		if !has("login") {
			return nil
		}
		l := &Login{Tasks: strings.Fields(given["login"]), Issued: s.now}
		if d, err := time.ParseDuration(given["for"]); err == nil {
			l.Until = s.now.Add(d)
		}
		return l
	}
	switch verb {
	case "manager":
		s.Manager = NewManager(s, fakeSlot, time.Second, has("open"), login())
	case "adopt":
		if has("ended") {
			s.AdoptEnded(s.now, s.now.Add(-time.Minute), number("pid"), number("restarts"))
		} else {
			s.Adopt(Run{PID: number("pid"), SHA256: given["program"], Since: s.now, Started: s.now.Add(-time.Hour)}, number("restarts"))
		}
	case "desire":
		w := desire(uint64(number("revision")), strings.Fields(given["tasks"])...)
		w.Record.Artefact.SHA256, w.Record.Args, w.Record.Status, w.Record.Epoch = given["program"], strings.Fields(given["args"]), cluster.Active, 3
		w.Record.Level.Name = given["level"]
		if has("quiesce") {
			w.Record.Stopped = true
		}
		if has("moved") {
			w.Placement.Lost = &cluster.Loss{Cause: "rebalanced", DetectedAt: s.now, LastSeen: s.now}
		}
		s.Update(w, false)
	case "release":
		s.Update(nil, has("forget"))
	case "prepared":
		p := Prepared{Program: given["program"], Login: login(), Permanent: has("permanent")}
		if has("error") {
			p.Err = errors.New(given["error"])
		}
		s.Prepared(s.now, p)
	case "heartbeat":
		s.Heartbeat(s.now, &cluster.Heartbeat{Slot: cluster.WorkerSlot{Instance: fakeSlot.Instance, Supervisor: "me", Number: number("slot")}, PID: number("pid"), Revision: uint64(number("revision"))})
	case "exit":
		if s.Run() == nil {
			return []string{"there is no process"}
		}
		if has("released") { // just before, and it was not asked to end yet
			s.Update(nil, true)
		}
		s.Exited(s.now, End{Cause: given["cause"], Stopped: given["stopped"], Fenced: has("fenced"), Report: given["report"], Permanent: has("permanent"), ByOthers: has("others")})
	case "set":
		s.spare, s.stopped, s.late, s.cut, s.silent, s.slow, s.fails = has("spare"), has("stopped"), has("late"), has("cut"), has("silent"), has("slow"), nil
		if has("fails") {
			s.fails = errors.New(given["fails"])
		}
		if has("permanent") {
			s.fails = PermanentError{s.fails}
		}
		return nil
	case "pass": // time, with a step whenever the manager wants one
		d, err := time.ParseDuration(args[0])
		if err != nil {
			return []string{err.Error()}
		}
		for end := s.now.Add(d); s.now.Before(end); {
			s.now = s.now.Add(min(s.Pause(s.now), end.Sub(s.now)))
			if r := s.Run(); r != nil && !s.silent {
				s.Heartbeat(s.now, &cluster.Heartbeat{Slot: fakeSlot, PID: r.PID, Revision: s.assigned})
			}
			s.step()
		}
		return s.take()
	default:
		return []string{"unknown command"}
	}
	s.step()
	return s.take()
}

// step notes what the manager does now, with the time unless it does nothing.
func (s *slotSite) step() {
	if !s.late {
		s.pulse.Answered(s.now)
	}
	before := len(s.done)
	s.Step(s.now)
	for s.asked != nil && !s.slow {
		answer := s.asked
		s.asked = nil
		answer()
		s.Step(s.now)
	}
	p := s.Status()
	status := fmt.Sprintf("%s, process %d since %s, %d restarts, fenced %v, adopted %v, steady %v, ended %v, forget %v, error %q", p.State, p.PID, clock(p.Started), p.Restarts, p.Fenced, p.Adopted,
		s.Manager.Steady(s.now), s.Ended(), s.Forget(), p.Error)
	if status != s.status {
		s.note("%s", status)
		s.status = status
	}
	for i := range s.done[before:] {
		s.done[before+i] = clock(s.now) + " " + s.done[before+i]
	}
}

func (s *slotSite) take() []string {
	all := s.done
	s.done = nil
	return all
}
