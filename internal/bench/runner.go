package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/atomicfile"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// A suite is one benchmark command.
type suite interface {
	// command returns its help and its flags.
	command(r *runner) *cobra.Command
	// prepare finds what is wrong before minutes are spent. After an error nothing is printed.
	prepare(r *runner) error
	// measure makes the measurements. After an error the figures so far are printed.
	measure(r *runner) error
	// encode writes the results as JSON, and print adds their tables to a page.
	encode(w io.Writer) error
	print(p *rig.Page)
}

// A measurement is a script that a runner tries once in a round.
type measurement struct {
	name   string
	limit  time.Duration // for the script; 0: none
	script func(*trial)
	// ended is optional. It is given the error of the trial, and returns the one that counts.
	ended func(error) error
}

// An output is a file that a flag names, unless the name is empty.
type output struct {
	flag, name string
	write      func(io.Writer) error // nil: it is only read
}

// A runner is one run of a suite.
type runner struct {
	page    *rig.Page
	json    bool
	outputs []output

	ctx      context.Context // ends at Ctrl-C
	given    func(flag string) bool
	progress io.Writer
	self     string            // this executable
	failed   map[string]string // why, by measurement
	inputs   map[string]string // see trial.shared
	atEnd    cleanups
}

// ErrIncomplete is why the exit status is 1 although there is a report.
var ErrIncomplete = errors.New("not all was measured")

func (r *runner) run(cmd *cobra.Command, s suite) (err error) {
	r.ctx, r.given, r.progress = interrupt.Context(cmd.Context(), syscall.SIGHUP), cmd.Flags().Changed, cmd.ErrOrStderr()
	r.failed, r.inputs = map[string]string{}, map[string]string{}
	if r.self, err = os.Executable(); err != nil {
		return fmt.Errorf("find this program, to start it for each measurement: %w", err)
	}
	if err := s.prepare(r); err != nil {
		return err
	}
	// All else comes before the table, which a pager may stop reading.
	errs := []error{cmp.Or(s.measure(r), r.save()), r.atEnd.run()}
	if r.json {
		err = s.encode(cmd.OutOrStdout())
	} else {
		s.print(r.page)
		_, err = r.page.WriteTo(cmd.OutOrStdout())
	}
	for _, name := range slices.Sorted(maps.Keys(r.failed)) {
		why, _, _ := strings.Cut(r.failed[name], "\n")
		errs = append(errs, fmt.Errorf("%w: %s: %s", ErrIncomplete, name, why))
	}
	if r.ctx.Err() != nil {
		errs = append(errs, fmt.Errorf("interrupted: %w", ErrIncomplete))
	}
	return errors.Join(append(errs, err)...)
}

// rounds makes the measurements of n rounds. Its only error is that results could not be saved.
func (r *runner) rounds(n int, plan func(round int) []measurement) error {
	for _, m := range rig.Rounds(r.ctx, n, plan) {
		if r.failed[m.name] != "" {
			continue
		}
		err := r.try(m)
		if r.ctx.Err() != nil {
			break
		}
		if m.ended != nil {
			err = m.ended(err)
		}
		if err != nil {
			r.failed[m.name] = err.Error()
			fmt.Fprintf(r.progress, "%-32s failed: %v\n", m.name, err)
		}
		if err := r.save(); err != nil {
			return err
		}
	}
	return nil
}

// saveTo sets the files for the results and their picture, and finds out if they can be written.
func (r *runner) saveTo(results, picture output) error {
	r.outputs = slices.DeleteFunc([]output{results, picture}, func(o output) bool { return o.name == "" })
	if len(r.outputs) == 2 && filepath.Clean(results.name) == filepath.Clean(picture.name) {
		return require(false, "%s and %s both name %s: each needs a file of its own", results.flag, picture.flag, picture.name)
	}
	r.outputs = slices.DeleteFunc(r.outputs, func(o output) bool { return o.write == nil })
	for _, o := range r.outputs {
		file, err := os.OpenFile(o.name, os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return fmt.Errorf("the report could not be written: %w", err)
		}
		_ = file.Close()
	}
	return nil
}

func (r *runner) save() (err error) {
	for _, o := range r.outputs {
		err = errors.Join(err, o.save())
	}
	return err
}

// save replaces the file in one step, so that an interruption loses nothing. A link or a device
// must stay what it is, and is written in place.
func (o output) save() error {
	var data bytes.Buffer
	if err := o.write(&data); err != nil {
		return err
	}
	if info, err := os.Lstat(o.name); err == nil && !info.Mode().IsRegular() {
		return os.WriteFile(o.name, data.Bytes(), 0o644)
	}
	return atomicfile.Write(o.name, data.Bytes(), 0o644)
}

// earlier returns what an earlier run has saved in a file; nothing if there is no such file.
func earlier(name string) ([]byte, error) {
	if info, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil, nil
	}
	return os.ReadFile(name)
}

// sameMachine refuses to add figures to those of another machine.
func sameMachine(was, is report.Machine) error {
	if was.CPU != is.CPU || was.Cores != is.Cores {
		return fmt.Errorf("the results so far are of another machine: %d cores, %s", was.Cores, was.CPU)
	}
	return nil
}
