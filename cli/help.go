package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

const aboutRun = `Runs until its input has ended, on a NATS server in this process or on a given one. With the strategy backtrack, the
default, a task that fails is restored alone and asks its sources for exactly the tuples that it missed. With --dir, or
with --server and --keep, the whole program resumes: after a kill -9, the same command continues where it was.
`

// examples are arguments of a program, and what they do.
var examples = [][2]string{
	{"--plan", "the operators, tasks and channels"},
	{"--dir store", "resumes after a crash"},
	{"--server nats://127.0.0.1:4222 --keep", "the same, on a server of your own"},
	{"--kill 5", "kill five tasks on the way, and watch"},
	{"submit --workers 2", "run it on a cluster; see submit --help"},
}

// helpAll is the flag that shows the advanced flags too.
const helpAll = "help-all"

// errHelpAll is returned for a command line with that flag.
var errHelpAll = errors.New("help with all flags requested")

// help prints what the program does, its own flags, and the common flags of every program or all of them.
func (p *Program) help(out io.Writer, all bool) error {
	ownFlags := p.own()
	var b, own strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n  %s\n\n", p.usage("[flags]"), p.submitUsage())
	if p.About != "" {
		fmt.Fprintf(&b, "%s\n\n", strings.TrimRight(p.About, "\n"))
	}
	b.WriteString(aboutRun)
	list(&own, ownFlags)
	if own.Len() > 0 {
		fmt.Fprintf(&b, "\nFlags of %s:\n%s", p.Name, &own)
	}
	listGroups(&b, ownFlags, all)
	b.WriteString("\nExamples:\n")
	for _, e := range examples {
		fmt.Fprintf(&b, "  %s %-39s %s\n", p.Name, e[0], e[1])
	}
	if !all {
		fmt.Fprintf(&b, "\nThese are the common flags. %s --%s lists them all.\n", p.Name, helpAll)
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// usage returns a line that shows how the program is called.
func (p *Program) usage(flags string) string {
	return strings.TrimSpace(p.Name + " " + flags + " " + p.Args)
}

func (p *Program) submitUsage() string {
	own := p.Args
	if own == "" && p.Flags == nil {
		own = "--strategy name"
	} else if p.Flags != nil {
		own = strings.TrimSpace("[flags] " + own)
	}
	return fmt.Sprintf("%s submit [flags] [-- %s]", p.Name, own)
}

// width is where the text about a flag begins, and where it is broken.
const (
	indent = 24
	width  = 118
)

// listGroups prints the flags of every program, without one that the program has replaced.
func listGroups(b *strings.Builder, own *flag.FlagSet, all bool) {
	l := &line{}
	flags := l.ours(own)
	for _, group := range flagGroups {
		shown := slices.Clone(group.common)
		if all {
			shown = append(shown, group.advanced...)
		}
		shown = slices.DeleteFunc(shown, func(name string) bool { return own.Lookup(name) != nil })
		if len(shown) > 0 {
			fmt.Fprintf(b, "\n%s:\n", group.title)
		}
		for _, name := range shown {
			describeFlag(b, flags.Lookup(name))
		}
	}
}

// list prints flags in the order of their names.
func list(b *strings.Builder, flags *flag.FlagSet) {
	flags.VisitAll(func(f *flag.Flag) { describeFlag(b, f) })
}

// describeFlag prints one flag, in a few lines.
func describeFlag(b *strings.Builder, f *flag.Flag) {
	value, about := flag.UnquoteUsage(f)
	head := "  --" + f.Name
	if value != "" {
		head += " " + value
	}
	if d := f.DefValue; d != "" && d != "0" && d != "false" && d != "0s" && !strings.Contains(about, "(default") {
		about += " (default " + d + ")"
	}
	line := fmt.Sprintf("%-*s", indent, head)
	if len(line) > indent {
		b.WriteString(line + "\n")
		line = strings.Repeat(" ", indent)
	}
	for word := range strings.FieldsSeq(about) {
		if len(line)+1+len(word) > width {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = strings.Repeat(" ", indent)
		}
		if !strings.HasSuffix(line, " ") {
			line += " "
		}
		line += word
	}
	b.WriteString(strings.TrimRight(line, " ") + "\n")
}
