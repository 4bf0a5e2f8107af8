package inventory

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// repair makes a stream one that the server reads as the check has. Damaged files are kept in a directory.
// A crash may cut it short: the next check then finds the rest.
func (s *stream) repair(keep string) error {
	switch {
	case s.damage == "":
		if err := s.mendSettings(); err != nil {
			return err
		}
		return s.cutTail()
	case s.kind == Savepoint:
		if err := os.MkdirAll(keep, 0o700); err != nil {
			return err
		}
		return unlessMissing(os.Rename(string(s.folder), filepath.Join(keep, s.folder.name())))
	case s.kind == Log:
		s.settings = s.settings.withLife(s.markedLife())
	}
	if err := s.mendSettings(); err != nil {
		return err
	}
	return s.salvage(filepath.Join(keep, s.folder.name()))
}

func (s *stream) mendSettings() error {
	if bytes.Equal(s.files.text, s.settings.text) && s.folder.covers(s.files, s.settings.text) {
		return nil
	}
	return s.folder.writeSettings(s.settings)
}

// cutTail removes what follows the first spot, the newest block first: each prefix of a stream is consistent.
func (s *stream) cutTail() error {
	if len(s.broken) == 0 && !s.staleIndex {
		return nil
	}
	if err := unlessMissing(os.Remove(s.folder.index())); err != nil || len(s.broken) == 0 {
		return err
	}
	torn := s.broken[0]
	blocks, err := s.folder.blocks()
	if err != nil {
		return err
	}
	for _, n := range slices.Backward(blocks) {
		if n <= torn.block {
			break
		}
		if err := os.Remove(s.folder.block(n)); err != nil {
			return err
		}
	}
	if err := os.Truncate(s.folder.block(torn.block), int64(torn.offset)); err != nil {
		return err
	}
	return syncFile(s.folder.block(torn.block))
}

// salvage leaves only the whole messages in the blocks, and marks in the holes of a journal. It uses no
// sequence number twice.
func (s *stream) salvage(keep string) error {
	if err := unlessMissing(os.Remove(s.folder.index())); err != nil {
		return err
	}
	blocks, err := s.folder.blocks()
	if err != nil {
		return err
	}
	marks := &filler{subject: s.settings.journalSubject(lostToken)}
	for _, n := range blocks {
		if err := s.salvageBlock(n, marks, keep); err != nil {
			return err
		}
	}
	last := max(s.was.Last, s.is.Last, s.receipt)
	if slices.ContainsFunc(s.broken, spot.isLastMessage) { // the inventory may not list it
		last = max(last, s.is.Last+1)
	}
	next := slices.Max(append(blocks, 0)) + 1
	c := s.checker(next)
	end := marks.fill(c, nil, last)
	if end == nil && last > s.is.Last {
		end = c.appendMessage(nil, last|tombstoneBit, time.Now(), "", "")
	}
	if end == nil {
		return nil
	}
	if err := os.MkdirAll(s.folder.messages(), 0o700); err != nil {
		return err
	}
	return replaceFile(s.folder.block(next), end)
}

func (s *stream) salvageBlock(n int, marks *filler, keep string) error {
	path, c := s.folder.block(n), s.checker(n)
	block, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var whole []byte
	take := func(offset int, m message) {
		if s.kind == Journal && !m.removed {
			whole = marks.fill(c, whole, m.seq-1)
			marks.last, marks.at = m.seq, m.at
		}
		whole = append(whole, block[offset:offset+m.size]...)
	}
	c.walk(block, take, func(int) {})
	if bytes.Equal(whole, block) {
		return nil
	}
	if err := os.MkdirAll(keep, 0o700); err != nil {
		return err
	}
	if err := replaceFile(filepath.Join(keep, filepath.Base(path)), block); err != nil {
		return err
	}
	return replaceFile(path, whole)
}
