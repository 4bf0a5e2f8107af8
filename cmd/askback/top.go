package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status/activity"
)

func topCommand() *cobra.Command {
	var once bool
	every := time.Second
	o := &oneTopology{
		use: "top [NAME]", short: "Watch the load of all operators, what hurts first", optional: true,
		long: `Top shows the operators of all topologies, or of one, again and again until Ctrl-C: how many tuples they consume and emit a second, and what their
tasks do with their time. First come operators with a problem, then those that are being restored, then the bottlenecks: operators that work while others
wait for them. AWAITED is how much of its time an operator before them spends with waiting.

Where the output is no terminal, and with --once or --json, it prints one table and ends. NO_COLOR turns off colours.`,
		example: `  askback top
  askback top words --every 5s
  askback top --once | head`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().BoolVar(&once, "once", false, "print one table and end")
			cmd.Flags().DurationVar(&every, "every", every, "how often to look")
		},
		check: func([]string) error {
			if every < 100*time.Millisecond {
				return fmt.Errorf("--every %v: want 100ms or more", every)
			}
			return nil
		},
	}
	o.run = func(ctx context.Context, s *session, names []string) error {
		t := top{session: s, names: names, every: every, plain: os.Getenv("NO_COLOR") != ""}
		file, _ := s.out.(*os.File)
		if once || s.json || file == nil || !term.IsTerminal(int(file.Fd())) || os.Getenv("TERM") == "dumb" {
			return t.once(ctx)
		}
		return t.watch(ctx, func() (int, int) {
			width, height, err := term.GetSize(int(file.Fd()))
			if err != nil {
				return 80, 24
			}
			return width, height
		})
	}
	return o.command()
}

// A top looks at topologies again and again.
type top struct {
	*session
	names []string // empty: all
	every time.Duration
	plain bool // no colours

	at   time.Time // of the last look
	last map[string]*cluster.Description
}

// look returns the load since the last look; nil the first time.
func (t *top) look(ctx context.Context) (*view.Top, error) {
	names := t.names
	if len(names) == 0 {
		list, err := t.List(ctx)
		if err != nil {
			return nil, err
		}
		for i := range list.Topologies {
			names = append(names, list.Topologies[i].Name)
		}
	}
	at, now := time.Now(), map[string]*cluster.Description{}
	for _, name := range names {
		d, err := t.Describe(ctx, name)
		if err != nil && len(t.names) > 0 {
			return nil, err
		}
		if err == nil { // else it has ended since
			now[name] = d
		}
	}
	var v *view.Top
	if t.last != nil {
		v = view.OfTop(t.last, now, at.Sub(t.at))
	}
	t.at, t.last = at, now
	return v, ctx.Err()
}

// next waits, and looks.
func (t *top) next(ctx context.Context) (*view.Top, error) {
	if t.last == nil {
		if _, err := t.look(ctx); err != nil {
			return nil, err
		}
	}
	if err := retry.Sleep(ctx, t.every); err != nil {
		return nil, err
	}
	return t.look(ctx)
}

// once prints one table.
func (t *top) once(ctx context.Context) error {
	v, err := t.next(ctx)
	if err != nil {
		return err
	}
	return t.print(v, func() { t.failed = writeTop(t.out, v) })
}

// Sequences of terminals.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // another screen, without a cursor
	leaveScreen = "\x1b[?25h\x1b[?1049l"
	home        = "\x1b[H"
	endLine     = "\x1b[K\r\n"
	endScreen   = "\x1b[J"
	bold, red   = "\x1b[1m", "\x1b[31m"
	normal      = "\x1b[0m"
)

// watch fills the screen of a terminal until ctx ends. The size is asked for each time, so that it may change.
func (t *top) watch(ctx context.Context, size func() (width, height int)) error {
	fmt.Fprint(t.out, enterScreen)
	defer fmt.Fprint(t.out, leaveScreen)
	fmt.Fprint(t.out, home, "looking …", endLine)
	for {
		v, err := t.next(ctx)
		if ctx.Err() != nil { // Ctrl-C
			return nil
		}
		if err != nil {
			return err
		}
		width, height := size()
		if _, err := io.WriteString(t.out, t.frame(v, width, height)); err != nil {
			return err
		}
	}
}

// frame returns a screen full: the lines that fit.
func (t *top) frame(v *view.Top, width, height int) string {
	var table, b strings.Builder
	_ = writeTop(&table, v) // a strings.Builder returns no error
	lines := strings.Split(strings.TrimSuffix(table.String(), "\n"), "\n")
	b.WriteString(home)
	for i, line := range lines[:max(0, min(len(lines), height-1))] {
		if text := []rune(line); len(text) > width {
			line = string(text[:max(0, width)])
		}
		if color := t.color(v, i); color != "" {
			line = color + line + normal
		}
		b.WriteString(line + endLine)
	}
	return b.String() + endScreen
}

// color returns the colour of a line of the table: its head is bold, operators with a problem are red.
func (t *top) color(v *view.Top, line int) string {
	switch {
	case t.plain:
	case line == 0:
		return bold
	case line <= len(v.Operators) && len(v.Operators[line-1].Problems) > 0:
		return red
	}
	return ""
}

func writeTop(w io.Writer, v *view.Top) error {
	if len(v.Operators) == 0 {
		_, err := fmt.Fprintln(w, "no topology runs; \"askback submit\" submits one")
		return err
	}
	var rows [][]string
	for i := range v.Operators {
		o := &v.Operators[i]
		notes := []string{activity.Text(view.Uses(o.Activity))}
		if len(o.Problems) > 0 {
			notes = []string{o.Problems[0].Text, notes[0]}
		}
		rows = append(rows, []string{
			o.Topology, o.Operator, fmt.Sprint(o.Tasks), numeral.Grouped(o.ConsumedPerSecond), numeral.Grouped(o.EmittedPerSecond), fmt.Sprintf("%d %%", o.AwaitedPercent), strings.Join(notes, " · "),
		})
	}
	return writeTable(w, []string{"TOPOLOGY", "OPERATOR", "TASKS", "IN/S", "OUT/S", "AWAITED", "TIME OF ITS TASKS"}, rows)
}
