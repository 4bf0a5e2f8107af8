package plaintext

import (
	"bufio"
	"compress/gzip"
	"io"
)

// members reads the members of a gzip file, one after another. Unlike package gzip it takes zeros at the end for padding,
// as the program gzip does: tapes and block devices leave them.
type members struct {
	member gzip.Reader
	src    *bufio.Reader
}

func newMembers(src *bufio.Reader) (*members, error) {
	m := &members{src: src}
	return m, m.next()
}

func (m *members) Read(p []byte) (int, error) {
	for {
		n, err := m.member.Read(p)
		if err == io.EOF {
			err = m.next()
		}
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// next begins the next member. It returns io.EOF if only zeros are left.
func (m *members) next() error {
	for padded := false; ; padded = true {
		switch c, err := m.src.ReadByte(); {
		case err != nil:
			return err
		case c != 0 && padded: // a hole, where a member may be lost
			return gzip.ErrHeader
		case c != 0:
			_ = m.src.UnreadByte() // it was just read
			err = m.member.Reset(m.src)
			m.member.Multistream(false)
			return err
		}
	}
}
