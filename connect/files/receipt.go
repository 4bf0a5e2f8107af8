package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
)

// A task's receipt names the staged file that it published last. A restored task commits its snapshot again; if a part is
// there under neither name, the receipt tells one that a consumer took from one that is lost. It is written just before
// the rename, when the staged file is known to be there. Names of staged files are never used twice, so the receipt of
// another run, or in the directory of another host, proves nothing.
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

func (o *output) readNote(note string) (text, removal string, err error) {
	if text := getAttr(o.dir, attrOf(note)); text != "" {
		return text, fmt.Sprintf("setfattr -x %q %q", attrOf(note), o.dir), nil
	}
	path := filepath.Join(o.dir, fileOf(note))
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", "", outage(fmt.Errorf("sink: read receipt: %w", err))
	}
	text, _, _ = strings.Cut(string(data), "\n")
	return text, fmt.Sprintf("rm %q", path), nil
}

// dropReceipt removes the receipt.
func (o *output) dropReceipt() error { return o.dropNote(o.names.note(receiptNote)) }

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

// checkReceipt refuses to write parts again that were published and taken away: the log has gone back in time, and the
// consumer would get their lines twice. A run that begins has nothing to do with the receipt of an earlier one.
func (o *output) checkReceipt() error {
	if !o.restored && !o.Moved() {
		return o.dropReceipt()
	}
	name, removal, err := o.receipt()
	if part, _, ok := o.names.parseStaged(name); ok && !o.single && part >= o.state.Part && name != o.state.Inherited {
		return bolt.Permanent(fmt.Errorf("%w: %s was published and taken away, and the next to be written is part %d: the log is older than the output: "+
			"start the topology afresh, or have those lines written again after %s",
			bolt.ErrOutputExists, filepath.Join(o.dir, o.names.final(part)), o.state.Part, removal))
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

// checkOwner refuses to go on where another start has taken over. A run that begins afresh has nothing to
// do with the owners before it.
func (o *output) checkOwner() error {
	note := o.names.note(ownerNote)
	owner, _, err := o.readNote(note)
	if err != nil || owner == o.owner() {
		return err
	}
	run, _ := strconv.ParseUint(owner, 16, 64)
	switch fresh := o.Task().Run; {
	case owner == "": // the directory was copied without its attributes
		return o.writeNote(note, o.owner())
	case !o.Moved() && !o.restored && !stored.RunBegan(run).After(stored.RunBegan(fresh)):
		return o.dropNote(note)
	}
	return o.Replaced("directory " + o.dir)
}
