package cli

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/metrics/probe"
)

// serviceFlags suit a run to a service manager, such as Kubernetes.
type serviceFlags struct {
	probes                string
	exitZero, keepProgram bool
	stayUp                time.Duration
}

func (s *serviceFlags) declare(f *flag.FlagSet) {
	f.StringVar(&s.probes, "probes", "", "`address`, such as :9090, that answers /livez, /readyz and /metrics to anyone, without TLS; it shows no data")
	f.BoolVar(&s.exitZero, "exit-zero-on-drain", false, "exit with 0, not 130, if the drain after Ctrl-C or SIGTERM is complete")
	f.BoolVar(&s.keepProgram, "keep-program", false,
		"keep a copy of the program, its arguments and the variables that --env names "+
			"in --dir; after a kill, a changed program first runs that copy to drain the log")
	f.DurationVar(&s.stayUp, "stay-up", 0, "after a failure, keep answering --http and --probes for this `duration`, "+
		"not ready, and then exit (default: exit at once)")
}

// serveProbes answers probes until the servers are closed. They are about the run that gets the option.
func (s *serviceFlags) serveProbes(all *servers) (askback.Option, error) {
	if s.probes == "" {
		return nil, nil
	}
	h := new(local.Handle)
	_, stop, err := probe.ServeBare(s.probes, h.Works, all.metrics(h.Metrics()))
	switch {
	case errors.Is(err, probe.ErrAddress):
		return nil, wrong("--probes: %w", err)
	case err != nil:
		return nil, fmt.Errorf("--probes: %w", err)
	}
	all.closers = append(all.closers, stop)
	return local.Option[askback.Option](func(c *local.Config) { c.Probed = h }), nil
}
