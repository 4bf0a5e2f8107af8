package upgrade

import (
	"github.com/askback/askback/internal/stored"
)

// FirstPosition is the version of the positions of the file and JetStream sources in formats 0 and 1.
const FirstPosition = 1

// A FilesPosition is a position of the file source in formats 0 and 1. It has no list of the files, only fingerprints.
type FilesPosition struct {
	List         uint64 // the fingerprint of all names and lengths
	Files, Bytes uint64 // of the list
	Number       uint64 // of the file that is being read; Files or more at the end
	File         uint64 // the fingerprint of its name and length
	Offset       int64  // in its text, after decompression
	Lines        int64  // how many line feeds precede the offset; -1 in format 0, which did not count them
}

// Files reads such a position from behind its version and its number of tasks. It reports whether data is one.
func Files(data []byte) (FilesPosition, bool) {
	r := stored.Reader{B: data}
	p := FilesPosition{List: r.BigEndian(8), Files: r.Uvarint(), Bytes: r.Uvarint(), Number: r.Uvarint()}
	if p.Number >= p.Files {
		return p, r.Done()
	}
	p.File = r.BigEndian(8)
	p.Offset = int64(r.Uvarint())
	p.Lines = -1
	if len(r.B) > 0 {
		p.Lines = int64(r.Uvarint())
	}
	return p, r.Done()
}

// JetStream converts a position of the JetStream source in formats 0 and 1, which ended with the offset in a message.
// It gets zeros for its flags, start time, witness and counts of holes.
func JetStream(first []byte) []byte {
	position := append([]byte{stored.JetStreamPosition}, first[1:]...)
	return append(position, 0, 0, 0, 0, 0, 0, 0)
}
