package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// A Comparison measures strategies in turn, A B C A B C, so that other load of the machine hits them all alike.
type Comparison struct {
	Spec       Spec // of every measurement; its Strategy is filled in
	Strategies []string
	Repeat     int
	// Measurer and Server are the command lines of processes that call Measured and ServeNATS: each measurement has
	// a process of its own, which can be killed, and whose memory and processor time are only its own.
	Measurer, Server []string
	// Others measure what is not ours, after each round of strategies.
	Others []func(ctx context.Context, repeat int) *report.Run
	// OnStart is called before each measurement, OnSample now and then during it, OnRun with its result.
	// They must not be nil.
	OnStart  func(name string, repeat int)
	OnSample func(at time.Duration, rate float64)
	OnRun    func(*report.Run)
}

// Check finds what cannot be measured. Run does so too.
func (c *Comparison) Check() error {
	for _, name := range c.Strategies {
		s := c.Spec
		s.Strategy = name
		if err := s.Check(); err != nil {
			return err
		}
	}
	return nil
}

// Run makes the comparison. When ctx ends, the report holds what was measured until then.
func (c *Comparison) Run(ctx context.Context) (*report.Report, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	w, err := WorkloadNamed(c.Spec.Workload)
	if err != nil {
		return nil, err
	}
	s := &c.Spec
	rep := &report.Report{
		Format: report.Format, Made: time.Now().Round(time.Second), Commit: Commit(), Machine: Machine(),
		Settings: report.Settings{
			Workload: w.Name, About: w.About, Unit: w.Unit, RateUnit: w.RateUnit(), Rate: s.Rate, Parallel: s.Parallel,
			Duration: s.Duration.Seconds(), Warmup: s.Warmup.Seconds(), Seed: s.Seed, Repeat: c.Repeat,
			Fault: s.Fault.String(), FaultAt: s.Fault.At.Seconds(), FaultFor: s.Fault.For.Seconds(),
		},
	}
	if w.Name == "hops" {
		rep.Settings.Hops = s.Hops
	}
	type contender = func(context.Context, int) *report.Run
	var all []contender
	for _, name := range c.Strategies {
		all = append(all, func(ctx context.Context, repeat int) *report.Run { return c.measure(ctx, name, repeat) })
	}
	all = append(all, c.Others...)
	for repeat, measure := range rig.Rounds(ctx, c.Repeat, func(int) []contender { return all }) {
		run := measure(ctx, repeat)
		rep.Runs = append(rep.Runs, run)
		c.OnRun(run)
	}
	rep.Interrupted = ctx.Err() != nil
	return rep, nil
}

// measure makes one measurement. Errors are in the run.
func (c *Comparison) measure(ctx context.Context, strategy string, repeat int) *report.Run {
	s := c.Spec
	s.Seed += uint64(repeat - 1) // another task is killed, the same of each strategy
	if s.Strategy = strategy; plain(strategy) {
		s.Fault = Fault{}
	}
	c.OnStart(strategy, repeat)
	r := new(record)
	err := c.record(ctx, &s, r)
	run := r.run(&s)
	switch {
	case err != nil && run.Error == "":
		run.Error = err.Error()
	case run.Error == "" && !run.Cut && r.steady == nil:
		run.Error = "the run ended before there was anything to measure"
	}
	run.Repeat, run.Cut = repeat, run.Cut || ctx.Err() != nil
	return run
}

// record starts the processes of one measurement, and does the faults that come from outside.
func (c *Comparison) record(ctx context.Context, s *Spec, r *record) (err error) {
	dir, err := os.MkdirTemp("", "askback-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var server *rig.Child
	s.Dir = filepath.Join(dir, "store") // so that nothing is left behind, however the process ends
	if s.Fault.Kind == KillNATS {
		s.Dir = ""
		if server, s.Server, err = c.serve(filepath.Join(dir, "nats"), "127.0.0.1:0"); err != nil {
			return err
		}
		defer func() { server.Stop(time.Second) }()
	}
	p, err := c.start(s)
	if err != nil {
		return err
	}
	defer func() { p.Stop(time.Second) }()

	var kill, thaw <-chan time.Time
	cancelled := ctx.Done()
	told := time.Now()
	for {
		select {
		case line, ok := <-p.Lines:
			var m message
			switch {
			case !ok && r.end == nil:
				return fmt.Errorf("the measuring process ended early, %s", p.Exit())
			case !ok:
				return nil
			case r.end == nil && json.Unmarshal([]byte(line), &m) != nil:
				return fmt.Errorf("the measuring process printed %q, which is no figure", line)
			}
			r.add(&m)
			switch {
			case m.Begin != nil && s.Fault.outside() && r.fault == nil:
				kill = time.After(time.Until(m.Begin.Due.Add(s.Warmup + s.Fault.At)))
			case m.Sample != nil && time.Since(told) > 200*time.Millisecond:
				told = time.Now()
				c.OnSample(time.Duration(m.Sample.At)*time.Microsecond, r.rate(m.Sample.At-rateOver, m.Sample.At))
			}
		case <-kill:
			kill = nil
			zero := r.begin.Due.Add(s.Warmup)
			r.fault = &injected{At: time.Since(zero).Microseconds(), Victims: []string{s.Fault.Kind}}
			if s.Fault.Kind == KillNATS {
				server.Kill()
				_ = server.Wait()
				if server, _, err = c.serve(filepath.Join(dir, "nats"), strings.TrimPrefix(s.Server, "nats://")); err != nil {
					return err
				}
				continue
			}
			p.Kill()
			for line := range p.Lines { // its messages from before
				if m := new(message); json.Unmarshal([]byte(line), m) == nil {
					r.add(m)
				}
			}
			_ = p.Wait()
			r.detected = append(r.detected, time.Since(zero).Microseconds())
			again := *s
			again.Resume = r.resume(s)
			if p, err = c.start(&again); err != nil {
				return err
			}
		case <-cancelled:
			cancelled = nil
			p.Interrupt()
			thaw = time.After(5 * time.Second)
		case <-thaw:
			return errors.New("interrupted, and did not end within 5s")
		}
	}
}

// resume returns what the process that follows a killed one must know.
func (r *record) resume(s *Spec) *Resume {
	next := &Resume{Due: r.begin.Due}
	last := r.last()
	if r.killed = last; last == nil {
		return next
	}
	if st, err := s.contender(); err == nil && st.Log == nil {
		next.From = last.Sources
	}
	if !r.begin.Keeps {
		next.Arrived, next.Distinct = last.Arrived, 0
		for _, n := range last.Sinks {
			next.Distinct += n
		}
	}
	return next
}

// Machine describes this machine.
func Machine() report.Machine {
	return report.Machine{
		OS: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version(),
		CPU: rig.Field("/proc/cpuinfo", "model name"), Memory: rig.Number("/proc/meminfo", "MemTotal") << 10,
	}
}

// Commit returns the commit that the program was built from.
func Commit() (c string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			c = s.Value[:min(10, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			c += "+"
		}
	}
	return c
}
