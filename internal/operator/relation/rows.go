package relation

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// A Head precedes the row of a change.
type Head struct {
	N, Round int64
	Fault    *Fault // if not nil, it stands for the row
}

// RowOf returns the row of a change.
func RowOf(change operator.Ref) operator.Ref { return operator.Field(change, unsafe.Sizeof(Head{})) }

// Types are those of a table.
type Types struct{ Row, Change *operator.Type }

// generations is how many there are before their numbers begin again.
const generations = 1000

// noGeneration is that of a step before its first watermark.
const noGeneration = -1

func generation(stamp int64) int64 { return timeline.FloorMod(stamp, generations) }

// Check returns why values of a type cannot be rows; nil if they can.
func Check(t reflect.Type) error {
	form, err := codec.Exact(t)
	if err == nil {
		_, err = form.Tuples()
	}
	return err
}

// Layout describes types in full. The bytes of rows can be read only by types of the same layout.
func Layout(types ...*operator.Type) (text string) {
	for _, t := range types {
		if form, err := codec.Exact(t.Type); err == nil {
			text += form.Layout() + codec.Shapes(shape.Codec, t.Type)(t.Type).String()
		}
	}
	return text
}

// A coder writes and reads the rows of one type, in one task.
type coder struct {
	*operator.Type
	form   *codec.Form
	tuples *codec.Tuples
	ends   [1]uint32
}

// newCoder takes a type that has passed Check.
func newCoder(t *operator.Type) *coder {
	form, _ := codec.Exact(t.Type)
	tuples, _ := form.Tuples()
	return &coder{Type: t, form: form, tuples: tuples}
}

func (c *coder) append(dst []byte, row operator.Ref) ([]byte, error) {
	return c.form.Write(dst, unsafe.Pointer(row))
}

// decode sets a row, whose byte slices are views of b.
func (c *coder) decode(b []byte, row operator.Ref) error {
	if c.tuples.Reader.Scan(b, unsafe.Pointer(row), c.ends[:]) == 1 {
		return nil
	}
	return c.tuples.Decode(b, unsafe.Pointer(row))
}

// appendTail appends a row in such a way that tail finds it, whatever precedes it.
func (c *coder) appendTail(dst []byte, row operator.Ref) ([]byte, error) {
	from := len(dst)
	dst, err := c.append(dst, row)
	return binary.LittleEndian.AppendUint32(dst, uint32(len(dst)-from)), err
}

func tail(b []byte) []byte {
	end := len(b) - 4
	return b[end-int(binary.LittleEndian.Uint32(b[end:])) : end]
}

// show returns a row for an error.
func (c *coder) show(b []byte) string {
	row := c.Make()
	if err := c.decode(b, row); err != nil {
		return "(unreadable)"
	}
	return fmt.Sprintf("%.200s", fmt.Sprintf("%+v", valueAt(c.Type.Type, row)))
}

func valueAt(t reflect.Type, v operator.Ref) reflect.Value {
	return reflect.NewAt(t, unsafe.Pointer(v)).Elem()
}

// An outlet emits the changes of a table.
type outlet struct {
	*coder
	change, row operator.Ref // the steps that take a change may alter it
	next        func(operator.Ref)
}

func newOutlet(x operator.Host, t Types) outlet {
	change := t.Change.Make()
	return outlet{newCoder(t.Row), change, RowOf(change), x.Output(0).At}
}

// emit emits the row that has been set.
func (o *outlet) emit(n, round int64) {
	*operator.As[Head](o.change) = Head{N: n, Round: round}
	o.next(o.change)
}

// emitFault emits a fault in place of a row.
func (o *outlet) emitFault(f *Fault, n, round int64) {
	*operator.As[Head](o.change) = Head{N: n, Round: round, Fault: f}
	o.next(o.change)
}

// emitBytes emits an encoded row.
func (o *outlet) emitBytes(row []byte, n, round int64) error {
	err := o.decode(row, o.row)
	if err == nil {
		o.emit(n, round)
	}
	return err
}
