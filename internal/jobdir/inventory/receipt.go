package inventory

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
)

// The inventory lags behind the server, and a webhook's sender does not repeat a request that was answered.
// So a journal has a receipt: the number of its last acknowledged message, with a checksum. The file needs
// no sync, since the message was synced before it: an old or a torn one only proves less.

const receiptSize = 8 + crc32.Size

func (f folder) receipt() string { return filepath.Join(string(f), "askback.receipt") }

// Acknowledge notes that the server of a directory has synced a message of a journal, before its sender is told.
// Calls for one journal must not overlap. If the disk refuses the note, the inventory proves less.
func Acknowledge(dir, stream string, seq uint64) { _ = folderOf(dir, stream).raiseReceipt(seq) }

func (f folder) raiseReceipt(seq uint64) error {
	file, err := os.OpenFile(f.receipt(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	text := make([]byte, receiptSize)
	n, _ := file.ReadAt(text, 0) // a new file is empty
	// A repeated request is acknowledged with its first number.
	if seq > parseReceipt(text[:n]) {
		text = binary.BigEndian.AppendUint64(text[:0], seq)
		text = binary.BigEndian.AppendUint32(text, crc32.ChecksumIEEE(text))
		_, err = file.WriteAt(text, 0)
	}
	return errors.Join(err, file.Close())
}

// readReceipt returns the number of the last acknowledged message; 0 if it is not known.
func (f folder) readReceipt() (uint64, error) {
	text, err := os.ReadFile(f.receipt())
	return parseReceipt(text), unlessMissing(err)
}

func parseReceipt(text []byte) uint64 {
	if len(text) != receiptSize || binary.BigEndian.Uint32(text[8:]) != crc32.ChecksumIEEE(text[:8]) {
		return 0
	}
	return binary.BigEndian.Uint64(text)
}
