package recovery

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/stored"
)

// A Decoder reads a machine's records in the log. After an error every field reads as zero.
type Decoder struct {
	stored.Reader
	why error // the first reason to reject the record, if it is more than a missing field
}

// Decode returns a decoder of b, which it does not change. The result of Bytes shares b.
func Decode(b []byte) *Decoder { return &Decoder{Reader: stored.Reader{B: b}} }

// Err returns nil if the decoder is Done, and else the first thing that was wrong.
func (d *Decoder) Err() error {
	if d.Done() {
		return nil
	}
	return cmp.Or(d.why, errors.New("cut short or too long"))
}

func (d *Decoder) failf(format string, args ...any) {
	if !d.Bad {
		d.why = fmt.Errorf(format, args...)
	}
	d.Fail()
}

// Ports reads how many inputs or outputs a snapshot has, and fails unless the task has as many.
func (d *Decoder) Ports(what string, n int) {
	if d.Uvarint() != uint64(n) {
		d.failf("it has another number of %s", what)
	}
}

// Port reads the number of a channel, and fails unless it is that of p.
func (d *Decoder) Port(p Port) {
	if n := d.Uvarint(); n != uint64(p.Number) {
		d.failf("channel %d stands where %v is expected", n, p.ID)
	}
}

// Bool reads the result of AppendBool.
func (d *Decoder) Bool() bool { return d.Byte() != 0 }

// Uint32 reads four bytes, little-endian.
func (d *Decoder) Uint32() uint32 { return uint32(d.LittleEndian(4)) }

// Rest reads all that is left.
func (d *Decoder) Rest() []byte { return d.Bytes(uint64(len(d.B))) }

// AppendBool appends a byte, 1 or 0.
func AppendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, 1)
	}
	return append(dst, 0)
}
