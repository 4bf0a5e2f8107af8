package inventory

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored"
)

// reorderedWithin is how far apart two writes can be of which a power cut keeps only the later one,
// if the server does not sync each. It syncs every 5 s.
const reorderedWithin = 30 * time.Second

// firstFormat is the first stored format whose logs only programs with an inventory write to.
const firstFormat = 8

// A stream is what a check has found of one.
type stream struct {
	folder   folder
	kind     Kind
	files    settingsFiles
	settings settings // without text if they are lost
	was      *listed  // by the inventory; empty if it has no word of the stream
	is       *listed  // the same for the files as they are
	receipt  uint64   // the last message that a sender was told of; 0: unknown

	broken     []spot          // in order
	newest     time.Time       // of the last whole message
	unseen     map[uint64]bool // entries of was.Tasks that no block has
	hole       uint64          // the first sequence number that a savepoint or a journal lacks; 0: none
	staleIndex bool            // a block is shorter than the server remembers
	damage     string          // "": there is none
}

// A spot is a run of bytes that are no message.
type spot struct {
	block, offset int
	rest          int       // bytes from there to the end of the block
	after         uint64    // the highest sequence number before it
	next          time.Time // of the next whole message; zero: none follows
	unwritten     bool      // see isUnwritten
}

// isLastMessage reports whether a spot ends its stream, and is too long for a tombstone.
func (at spot) isLastMessage() bool { return at.next.IsZero() && at.rest > headSize+checksumSize }

// check reads a stream, and compares it with the inventory. It returns nil if there is nothing to keep.
func check(f folder, inventory record) (*stream, error) {
	files, err := f.readSettings()
	if err != nil {
		return nil, err
	}
	s := &stream{folder: f, files: files, was: inventory.Streams[f.name()]}
	if s.was == nil {
		s.was = newListed(nil)
	}
	blocks, err := f.blocks()
	if err != nil {
		return nil, err
	}
	s.findSettings()
	switch {
	case s.settings.text == nil && len(blocks) <= 1 && isEmpty(f, blocks): // a crash has cut its creation short
		return nil, nil
	case s.settings.text == nil:
		return s, nil
	case s.kind == foreign, f.isBeingEmptied():
		return nil, nil
	}
	if err := s.read(blocks); err != nil {
		return nil, err
	}
	s.receipt, err = f.readReceipt()
	if err != nil {
		return nil, err
	}
	if s.damage == "" {
		s.damage = s.judge(inventory.Always)
	}
	return s, nil
}

func isEmpty(f folder, blocks []int) bool {
	return !slices.ContainsFunc(blocks, func(n int) bool {
		info, err := os.Stat(f.block(n))
		return err != nil || info.Size() > 0
	})
}

// findSettings sets the settings and the kind.
func (s *stream) findSettings() {
	name := s.folder.name()
	copied, hasCopy := parseSettings(name, s.was.Settings)
	found, ok := s.folder.trueSettings(s.files, s.was.Settings)
	switch {
	case ok && hasCopy && found.Created != copied.Created: // another stream of that name
		s.settings, s.was = found, newListed(nil)
	case ok:
		s.settings = found
	case hasCopy: // they may have changed since
		s.settings, s.damage = copied, s.folder.settings()+" is missing or unreadable"
	default:
		s.damage = s.folder.settings() + " is missing or unreadable"
	}
	s.settings.Name = name
	s.kind = s.settings.kind()
}

// read reads all blocks.
func (s *stream) read(blocks []int) error {
	s.is, s.unseen = newListed(s.settings.text), map[uint64]bool{}
	for _, n := range s.was.Tasks {
		for _, seq := range n.Entries {
			s.unseen[seq] = true
		}
	}
	var previous uint64 // the last message that is not removed
	var buffer bytes.Buffer
	for _, n := range blocks {
		if err := readInto(&buffer, s.folder.block(n)); err != nil {
			return err
		}
		block := buffer.Bytes()
		s.staleIndex = s.staleIndex || int64(len(block)) < s.was.Blocks[n].Size || len(block) == 0 && s.was.Last == 0
		whole := func(_ int, m message) {
			s.follow(m)
			s.is.add(s.kind, n, m)
			if m.removed {
				return
			}
			if s.hole == 0 && m.seq != previous+1 && (previous != 0 || s.kind == Savepoint) {
				s.hole = previous + 1
			}
			previous = m.seq
			delete(s.unseen, m.seq)
		}
		broken := func(offset int) {
			at := spot{block: n, offset: offset, rest: len(block) - offset, after: s.is.Last}
			at.unwritten = isUnwritten(block, offset)
			s.broken = append(s.broken, at)
		}
		s.checker(n).walk(block, whole, broken)
	}
	return nil
}

// readInto replaces the contents of a buffer by those of a file.
func readInto(buffer *bytes.Buffer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	buffer.Reset()
	_, err = buffer.ReadFrom(f)
	return errors.Join(err, f.Close())
}

// follow notes that a whole message follows the spots so far.
func (s *stream) follow(m message) {
	if m.at.After(s.newest) {
		s.newest = m.at
	}
	for i := len(s.broken) - 1; i >= 0 && s.broken[i].next.IsZero(); i-- {
		s.broken[i].next = s.newest // a tombstone has the time of the message that it removes
	}
}

// judge returns the damage of a stream that has been read; "" if there is none.
func (s *stream) judge(always bool) string {
	last := s.was.Last
	if s.was.Settings == nil { // without an inventory, a clean stop tells what was synced
		last = uint64(s.life().Stop.At)
	}
	last = max(last, s.receipt)
	if len(s.broken) > 0 && !s.isTorn(s.broken[0], last, always) {
		return fmt.Sprintf("%s cannot be read at byte %d", s.folder.block(s.broken[0].block), s.broken[0].offset)
	}
	if s.is.Last < last {
		return fmt.Sprintf("%s ends with message %d, and had %d", s.folder.messages(), s.is.Last, last)
	}
	if s.is.Last == 0 && s.life().ProvesEntries() {
		return s.folder.messages() + " has lost all of its messages"
	}
	if s.hole != 0 && (s.kind == Journal && len(s.broken) == 0 || s.kind != Log && s.hole <= last) {
		return fmt.Sprintf("%s lacks message %d", s.folder.messages(), s.hole)
	}
	return s.lostEntry()
}

// isTorn reports whether a crash explains a spot, given the last message that was synced.
func (s *stream) isTorn(first spot, last uint64, always bool) bool {
	switch {
	case first.after < last, !first.unwritten:
		return false
	case first.next.IsZero():
		return true
	}
	return s.was.Settings != nil && !always && s.newest.Sub(first.next) < reorderedWithin
}

// lostEntry names an entry that a restore needs, and no block has; "" if there is none.
func (s *stream) lostEntry() string {
	for _, subject := range slices.Sorted(maps.Keys(s.was.Tasks)) {
		task, instance, _ := natslog.TaskOf(subject)
		if instance != s.life().Instance {
			continue
		}
		entries := s.was.Tasks[subject].Entries
		for _, block := range slices.Sorted(maps.Keys(entries)) {
			seq := entries[block]
			if s.unseen[seq] && seq >= s.is.Tasks[subject].Floor {
				return fmt.Sprintf("%s lacks entry %d, which task %v needs", s.folder.block(block), seq, task)
			}
		}
	}
	return ""
}

// missingSavepoints returns those that a log counts on, and that are not among the names of streams.
func (s *stream) missingSavepoints(dir string, names []string) []*stream {
	if s.kind != Log {
		return nil
	}
	life := s.life()
	ids := []string{life.Stop.Parting}
	if life.Point != nil {
		ids = append(ids, life.Point.ID)
	}
	topology := natslog.TopologyOf(s.settings.Name, s.settings.Subjects)
	prefix := strings.TrimSuffix(s.settings.Name, "-"+topology)
	var missing []*stream
	for _, id := range slices.Compact(ids) {
		name := natsstore.Name{Prefix: prefix, Topology: topology, ID: id}.Stream()
		if id != "" && !slices.Contains(names, name) {
			f := folderOf(dir, name)
			missing = append(missing, &stream{folder: f, kind: Savepoint, damage: string(f) + " is missing"})
		}
	}
	return missing
}

// belongsTo reports whether s, a savepoint, is of the job that has this log.
func (s *stream) belongsTo(log *stream) bool {
	prefix, rest, _ := strings.Cut(s.folder.name(), "~")
	topology, _, _ := strings.Cut(rest, "~")
	return log.folder.name() == natslog.StreamName(prefix, topology)
}

func (s *stream) life() natslog.Life { return natslog.LifeOf(s.settings.Metadata) }

// markedLife returns the Life of a log as its damage leaves it. A stop stays noted only if no entry is
// known to follow it: its savepoint then has all that the log had.
func (s *stream) markedLife() natslog.Life {
	life := s.life()
	if s.damage == "" || life.Damage != "" {
		return life
	}
	life.Damage = s.damage
	copied := !s.folder.covers(s.files, s.settings.text) && !bytes.Equal(s.files.text, s.settings.text)
	if copied && stored.FormatOf(s.settings.Metadata[stored.Key]) < firstFormat {
		life.Stop = natslog.Stop{} // an earlier release may have taken the note back
	}
	for _, l := range []*listed{s.was, s.is} {
		for subject, n := range l.Tasks {
			_, instance, _ := natslog.TaskOf(subject)
			newest := slices.Max(append(slices.Collect(maps.Values(n.Entries)), 0))
			if instance == life.Instance && newest > uint64(life.Stop.At) {
				life.Stop = natslog.Stop{}
			}
		}
	}
	return life
}
