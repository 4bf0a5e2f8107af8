package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/msgid"
)

// profiling is one call of the command profile.
type profiling struct {
	query     profile.Query
	task      msgid.Alias
	file      string // "": a new one in the working directory
	processAt string // address of a process that is asked over HTTP; "": a cluster is asked
}

func profileCommand() *cobra.Command {
	p := profiling{query: profile.Query{Kind: profile.CPU, Duration: 10 * time.Second}}
	o := &oneTopology{
		use: "profile NAME TASK", short: "See where the process of a task spends processor time or memory",
		long: `Profile takes a profile of the worker that runs a task, writes it to a file, and prints how to open that with "go tool pprof". The
worker goes on meanwhile; a profile of processor time costs it some percent. Samples are marked with their tasks, but those of the heap,
which is the whole worker's. It needs the role operate.

--kind is cpu (for --duration), heap (memory in use) or goroutine (what each goroutine does now).

With --http it is that of a process on this machine which was started with --http: a topology program that runs by itself, nimbus, a
supervisor. These answer "go tool pprof http://127.0.0.1:8080/debug/pprof/heap", too, on loopback only.`,
		example: `  askback profile wordcount count.1
  askback profile wordcount count.1 --kind heap
  askback profile --http 127.0.0.1:8080 --duration 30s`,
		more: 1, complete: tasksOf, optional: true,
		flags: func(cmd *cobra.Command) {
			flags := cmd.Flags()
			flags.StringVar(&p.query.Kind, "kind", p.query.Kind, strings.Join(profile.Kinds, ", "))
			flags.DurationVar(&p.query.Duration, "duration", p.query.Duration, "how long to look at the processor; at most "+span(profile.MaxDuration))
			flags.StringVarP(&p.file, "output", "o", "", "`file` to write (default: a new one in this directory)")
			flags.StringVar(&p.processAt, "http", "", "`address` of a process on this machine, instead of NAME and TASK")
			_ = cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(profile.Kinds, cobra.ShellCompDirectiveNoFileComp))
		},
	}
	o.check = func(args []string) (err error) {
		if len(args) == 0 {
			return errors.New("want NAME and TASK, or --http with the address of a process")
		}
		if p.task, err = msgid.ParseAlias(args[1]); err != nil {
			return err
		}
		return p.query.Check()
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		p.announce(s)
		reply, err := s.Profile(ctx, args[0], p.task, p.query)
		if err != nil {
			return err
		}
		v := &view.Profile{Supervisor: reply.Slot.Supervisor, Slot: &reply.Slot.Number}
		return p.write(s, v, reply.Profile, args[0]+"-"+args[1], "worker "+place(reply.Slot))
	}
	cmd := o.command()
	ofCluster := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if p.processAt == "" {
			return ofCluster(cmd, args)
		}
		if len(args) > 0 {
			return usage(errors.New("--http names a process: leave out NAME and TASK"))
		}
		if err := p.query.Check(); err != nil {
			return usage(err)
		}
		s := &session{json: o.json, out: cmd.OutOrStdout(), err: cmd.ErrOrStderr()}
		p.announce(s)
		data, err := p.overHTTP(cmd.Context())
		if err != nil {
			return err
		}
		return p.write(s, &view.Profile{}, data, "process", "the process at "+p.processAt)
	}
	return cmd
}

// announce says how long it takes.
func (p *profiling) announce(s *session) {
	if p.query.Kind == profile.CPU {
		fmt.Fprintf(s.err, "profiling for %s …\n", span(p.query.Duration))
	}
}

// maxProfile bounds what is read of a profile over HTTP, in bytes.
const maxProfile = 256 << 20

// overHTTP returns the profile of a process on this machine.
func (p *profiling) overHTTP(ctx context.Context) ([]byte, error) {
	path := p.query.Kind
	if path == profile.CPU {
		path = fmt.Sprintf("profile?seconds=%g", p.query.Duration.Seconds())
	}
	address := strings.TrimSuffix(p.processAt, "/")
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	if u, err := url.Parse(address); err != nil || u.Host == "" || u.Path != "" {
		return nil, usage(fmt.Errorf("--http %.100q: want the address of a process, such as 127.0.0.1:8080", p.processAt))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address+probe.Profiles+path, nil)
	if err != nil {
		return nil, usage(fmt.Errorf("--http: %w", err))
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%w; was the process started with --http %s?", err, p.processAt)
	}
	defer func() { _ = answer.Body.Close() }()
	data, err := io.ReadAll(io.LimitReader(answer.Body, maxProfile))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s: %.300s", p.processAt, answer.Status, strings.TrimSpace(string(data)))
	}
	return data, err
}

// write writes the profile, and prints how to open it.
func (p *profiling) write(s *session, v *view.Profile, data []byte, name, of string) error {
	v.File, v.Kind, v.SizeBytes = p.file, p.query.Kind, len(data)
	if v.File == "" {
		v.File = fmt.Sprintf("%s-%s-%s.pprof", name, p.query.Kind, time.Now().Format("150405"))
	}
	if err := os.WriteFile(v.File, data, 0o600); err != nil {
		return fmt.Errorf("write the profile: %w; --output names another file", err)
	}
	return s.print(v, func() {
		s.say("%s: %s of %s, %s", v.File, p.query.Kind, of, size(int64(len(data))))
		s.say("  go tool pprof -top %s", quoted(v.File))
		if v.Slot != nil && p.query.Kind != profile.Heap {
			s.say("  go tool pprof -top -tagfocus=task=%v %s   only that task", p.task, quoted(v.File))
		}
		s.say("  go tool pprof -http=127.0.0.1: %s   in a browser", quoted(v.File))
	})
}

// quoted returns a word for a shell.
func quoted(word string) string {
	if strings.Trim(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./=") == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
