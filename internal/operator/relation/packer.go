package relation

import (
	"reflect"

	"github.com/askback/askback/internal/operator"
)

// A Packer turns the row in one place into bytes, and back. So rows of several types can be one table.
type Packer struct {
	coder *coder
	place reflect.Value
}

// NewPacker takes an addressable value of a type that has passed Check. Only a Packer for a type of
// the same Layout can read its bytes.
func NewPacker(t *operator.Type, place reflect.Value) Packer { return Packer{newCoder(t), place} }

// Pack appends the row.
func (p Packer) Pack(dst []byte) ([]byte, error) {
	return p.coder.append(dst, operator.Ref(p.place.Addr().UnsafePointer()))
}

// Unpack sets the row, whose byte slices are views of b.
func (p Packer) Unpack(b []byte) error {
	p.place.SetZero()
	return p.coder.decode(b, operator.Ref(p.place.Addr().UnsafePointer()))
}
