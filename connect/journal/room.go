package journal

import "io"

// A claim is the share of MaxPending that one request holds. Beyond smallBody it grows with the bytes
// that have come, so a sender cannot take the room of others by announcing a long body.
type claim struct {
	of    *writer
	bytes int64
}

// grow takes room for n bytes in all.
func (c *claim) grow(n int64) error {
	more := max(n-c.bytes, 0)
	if err := c.of.reserve(more, false); err != nil {
		return err
	}
	c.bytes += more
	return nil
}

// shrink gives back all but n bytes.
func (c *claim) shrink(n int64) {
	if n < c.bytes {
		c.of.release(c.bytes - n)
		c.bytes = n
	}
}

// A claimingReader takes room for what is read through it, up to most bytes.
type claimingReader struct {
	io.Reader
	room       *claim
	read, most int64
	refused    error // there was no room
}

func (r *claimingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if r.read = min(r.read+int64(n), r.most); r.read > r.room.bytes {
		if r.refused = r.room.grow(r.read); r.refused != nil {
			return n, r.refused
		}
	}
	return n, err
}
