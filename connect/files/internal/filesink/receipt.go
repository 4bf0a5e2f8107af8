package filesink

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
)

// A task's receipt names the staged file that it published last. A restored task commits its snapshot again; if a part is
// there under neither name, the receipt tells one that a consumer took from one that is lost. It is written just before
// the rename, when the staged file is known to be there. Names of staged files are never used twice, so the receipt of
// another run, or in the directory of another host, proves nothing.
//
// Its second line names the run, for a task without a snapshot.
//
// It is a note: an extended attribute of the directory, so that there is only output in it. Where that cannot be set, it is a file.

// The kinds of notes.
const (
	receiptNote = "published"
	ownerNote   = "owner" // see series.go
)

func attrOf(note string) string { return "user.askback." + note }
func fileOf(note string) string { return note + ".tmp" }

// writeNote sets a note. The attribute becomes durable with the directory.
func (o *output) writeNote(note, text string) error {
	return o.try("write receipt", func() error {
		if !o.noAttr && setAttr(o.dir, attrOf(note), text) == nil {
			return nil
		}
		f, err := os.OpenFile(filepath.Join(o.dir, fileOf(note)), os.O_CREATE|os.O_WRONLY, 0o666)
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err := f.WriteString(text + "\n"); err != nil { // over the last one: it is never empty again
			return err
		}
		removeAttr(o.dir, attrOf(note))
		return o.fsync(f)
	})
}

// receipt returns the name in the receipt, "" if there is none, and the command that removes it.
func (o *output) receipt() (name, removal string, err error) {
	return o.readNote(o.names.note(receiptNote))
}

// readNote returns the first line of a note, and the command that removes it.
func (o *output) readNote(note string) (line, removal string, err error) {
	text, removal, err := o.readWholeNote(note)
	line, _, _ = strings.Cut(text, "\n")
	return line, removal, err
}

func (o *output) readWholeNote(note string) (text, removal string, err error) {
	if text := getAttr(o.dir, attrOf(note)); text != "" {
		return text, fmt.Sprintf("setfattr -x %q %q", attrOf(note), o.dir), nil
	}
	path := filepath.Join(o.dir, fileOf(note))
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", "", fsys.Outage(fmt.Errorf("sink: read receipt: %w", err))
	}
	return string(data), fmt.Sprintf("rm %q", path), nil
}

func (o *output) runText() string { return fmt.Sprintf("%016x", o.state.Run) }

// checkOwnReceipt refuses a task without a snapshot whose own run has published. Its log has gone back.
func (o *output) checkOwnReceipt() error {
	text, removal, err := o.readWholeNote(o.names.note(receiptNote))
	name, rest, _ := strings.Cut(text, "\n")
	last, _, ok := o.names.parseStaged(name)
	if !ok || o.state.Run == 0 || o.names.incarnation == 1 || !strings.HasPrefix(rest, o.runText()) {
		return err
	}
	facts := fmt.Sprintf("this job has published %s, and the task has no snapshot",
		filepath.Join(o.dir, o.names.final(last)))
	return fmt.Errorf("%w. Without a savepoint, run %s, and all lines are written again", o.Older(facts), removal)
}

func (o *output) dropNote(note string) error {
	removeAttr(o.dir, attrOf(note))
	return o.remove("remove receipt", fileOf(note))
}

// rival returns the receipt, unless it is of the closed parts or says nothing about them.
func (o *output) rival() (sink.Receipt, error) {
	name, _, err := o.receipt()
	part, _, ok := o.names.parseStaged(name)
	if !ok || name == o.state.Inherited || among(o.state.Closed, name) {
		return sink.Receipt{}, err
	}
	return sink.Receipt{Number: int64(part), Writer: name}, err
}

// fresh reports whether the run begins anew, and so has nothing to do with the notes of an earlier one.
func (o *output) fresh() bool { return !o.restored && !o.Moved() }

// checkOutput lists the directory, and refuses to write parts that were published, even if they are
// gone: their consumer would get the lines twice. It changes nothing, so the next start is refused too.
func (o *output) checkOutput() ([]string, error) {
	if _, err := o.checkOwner(); err != nil {
		return nil, err
	}
	entries, err := o.list()
	if err != nil {
		return nil, err
	}
	parts := map[int]string{}
	for _, name := range entries {
		if part, ok := o.names.parseFinal(name); ok && part >= o.state.Part {
			parts[part] = name
		}
	}
	name, removal, err := o.receipt()
	last, _, ok := o.names.parseStaged(name)
	found := o.names.final(last) + " was published and taken away"
	if numbers := slices.Sorted(maps.Keys(parts)); len(numbers) > 0 {
		if found = parts[numbers[0]]; len(numbers) > 1 {
			found += " to " + parts[numbers[len(numbers)-1]]
		}
	} else if !ok || o.fresh() || o.single || last < o.state.Part || name == o.state.Inherited {
		return entries, err
	}
	facts := fmt.Sprintf("%s, and the next to be written is part %d", filepath.Join(o.dir, found), o.state.Part)
	switch {
	case o.fresh():
		return nil, bolt.Permanent(fmt.Errorf("%w: %s: take the parts of all tasks away, choose another path, "+
			"or go on with the log that has written them", bolt.ErrOutputExists, facts))
	case o.Clean():
		return nil, o.Older(facts)
	}
	return nil, fmt.Errorf("%w. Without a savepoint, take away the task's parts from that one on, and run %s", o.Older(facts), removal)
}

// ofPart is what follows the sink's name in that of a part of any run: operator and index, number, extension.
var ofPart = regexp.MustCompile(`^(?:\.[\w-]+\.(\d{1,7}))?\.\d{8,}(?:\.[\w-]+)*$`)

// checkStrays refuses a fresh run beside parts whose names cannot collide with its own. It looks below the directory
// only if this run or the one before has folders, and into those that query engines take for a column.
func (o *output) checkStrays() error {
	receipt, _, _ := o.readNote(o.namesFor(0).note(receiptNote)) // checkOutput has failed if notes cannot be read
	entries, err := o.listBelow(func(folder string) bool {
		return o.form.Spool || strings.HasPrefix(receipt, ".") || strings.Contains(folder, "=")
	})
	for _, name := range entries {
		m := ofPart.FindStringSubmatch(strings.TrimPrefix(filepath.Base(name), filepath.Base(o.path)))
		if m == nil || fsys.IsStaged(name) {
			continue
		}
		index, _ := strconv.Atoi(m[1])
		_, own := o.namesFor(seriesOf(index, o.Tasks())).parseFinal(name)
		if !own || index >= o.Tasks() || !o.form.Spool && name != filepath.Base(name) {
			return bolt.Permanent(fmt.Errorf("%w: %s is a part of a run with another extension, other folders or "+
				"other tasks, and a reader would get the lines of both runs: take the parts of all tasks away, or "+
				"choose another path", bolt.ErrOutputExists, filepath.Join(o.dir, name)))
		}
	}
	return err
}

// cell returns the notes of a cell.
func (o *output) cell(index int) (owner, receipt string, err error) {
	names := o.namesFor(index)
	if owner, _, err = o.readNote(names.note(ownerNote)); err == nil {
		receipt, _, err = o.readNote(names.note(receiptNote))
	}
	return owner, receipt, err
}

func cellMark(owner, receipt string) string { return strings.TrimSpace(owner + " " + receipt) }

// owner returns the task's note of ownership; "" in the job's first plan. Its length is fixed, since it
// may be written over another one.
func (o *output) owner() string {
	if !o.Moved() {
		return ""
	}
	return fmt.Sprintf("%016x", o.Run)
}

// own is checkOwner, and then makes the note the task's.
func (o *output) own() error {
	switch owner, err := o.checkOwner(); {
	case err != nil || owner == o.owner():
		return err
	case owner == "": // the directory was copied without its attributes
		return o.writeNote(o.names.note(ownerNote), o.owner())
	}
	return o.dropNote(o.names.note(ownerNote))
}

// checkOwner reads the note of ownership, and refuses to go on where another start has taken over.
func (o *output) checkOwner() (owner string, err error) {
	owner, _, err = o.readNote(o.names.note(ownerNote))
	run, _ := strconv.ParseUint(owner, 16, 64)
	if owner == "" || owner == o.owner() || o.fresh() && !stored.RunBegan(run).After(stored.RunBegan(o.Task().Run)) {
		return owner, err
	}
	return owner, o.Replaced("directory " + o.dir)
}
