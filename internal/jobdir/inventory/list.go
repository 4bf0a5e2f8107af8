package inventory

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/askback/askback/internal/base/dirsync"
)

// These functions run beside the server. They read only the heads of messages that are not listed yet.

const (
	windowSize = 128 << 10 // read at once; it holds the longest header that the server takes
	headRoom   = 1 << 10   // enough for the head of a log's message, and for checkpoint.FloorPrefix
)

// list returns what is synced of a stream, given what was listed before; nil if it is not to be listed.
func (k *Keeper) list(f folder, before *listed) (*listed, error) {
	files, err := f.readSettings()
	if err != nil {
		return nil, err
	}
	s, ok := parseSettings(f.name(), files.text)
	if !ok || !f.covers(files, files.text) { // the server is replacing them
		return before, nil
	}
	if s.kind() == foreign {
		return nil, nil
	}
	l := newListed(s.text)
	if before != nil {
		was, _ := parseSettings(f.name(), before.Settings)
		if was.Created == s.Created {
			l = before.clone()
			l.Settings = s.text
		}
	}
	if before == nil || !bytes.Equal(before.Settings, s.text) { // the server syncs them only with each message
		err := errors.Join(syncFile(f.settings()), syncFile(f.checksum()), dirsync.Sync(string(f)))
		if err != nil {
			return before, err
		}
	}
	blocks, err := f.blocks()
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(l.Blocks, func(n int, _ extent) bool { return !slices.Contains(blocks, n) })
	known := len(l.Blocks)
	for _, n := range blocks {
		if err := unlessMissing(k.listBlock(f, s.kind(), n, l)); err != nil { // else it is purged
			return nil, err
		}
	}
	if len(l.Blocks) == known {
		return l, nil
	}
	return l, errors.Join(dirsync.Sync(f.messages()), dirsync.Sync(string(f)), dirsync.Sync(filepath.Dir(string(f))))
}

// listBlock adds the new messages of a block to l, and syncs them.
func (k *Keeper) listBlock(f folder, kind Kind, n int, l *listed) error {
	info, err := os.Stat(f.block(n))
	if err != nil || info.Size() == l.Blocks[n].Size {
		return err
	}
	file, err := os.OpenFile(f.block(n), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	from := l.Blocks[n]
	if !bytes.Equal(endAt(file, from.Size), from.End) {
		from = extent{}
	}
	size, err := k.scanBlock(file, from.Size, func(m message) { l.add(kind, n, m) })
	l.Blocks[n] = extent{size, endAt(file, size)}
	return errors.Join(err, file.Sync(), file.Close())
}

// endAt returns the checksum of the message that ends at an offset; nil if there is none.
func endAt(file *os.File, offset int64) []byte {
	end := make([]byte, checksumSize)
	if _, err := file.ReadAt(end, offset-checksumSize); err != nil {
		return nil
	}
	return end
}

// scanBlock calls each for the complete messages from an offset on, and returns where the last one ends.
func (k *Keeper) scanBlock(file *os.File, offset int64, each func(message)) (int64, error) {
	info, err := file.Stat()
	if err != nil {
		return offset, err
	}
	if k.window == nil {
		k.window = make([]byte, windowSize)
	}
	var rest []byte // of the file from offset on, as far as it is read
	for offset < info.Size() {
		m, ok := parseHead(rest)
		if !ok || len(rest) < min(m.size, headRoom) {
			n, err := file.ReadAt(k.window, offset)
			if err != nil && err != io.EOF {
				return offset, err
			}
			rest = k.window[:n]
			m, ok = parseHead(rest)
		}
		if !ok || offset+int64(m.size) > info.Size() { // the server is writing it
			break
		}
		each(m)
		offset += int64(m.size)
		rest = rest[min(m.size, len(rest)):]
	}
	return offset, nil
}
