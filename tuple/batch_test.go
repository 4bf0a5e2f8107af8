package tuple

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// A batch ends before a mark, at the end of the payload, and before an item that is cut short. The cursor goes on from there.
func TestBatch(t *testing.T) {
	payload := append(AppendEnd([]byte{0x91, 1, 0x91, 2}), 0x91, 3)
	for tail, want := range map[string]string{"": "[1 2 of 2] end [3 of 1] false", "\x91": "[1 2 of 2] end [3 of 1] true"} {
		var c Cursor
		var b Batch
		c.Reset(append(payload, tail...), Origin{First: 5})
		got := ""
		item, err := c.Next()
		for ; item != None; item, err = c.Next() {
			if item == End {
				got += "end "
				continue
			}
			got += "["
			for b.Reset(&c); b.Next(); {
				got += fmt.Sprint(b.Tuple().Int(0), " ")
			}
			got += fmt.Sprintf("of %d] ", b.Taken())
		}
		if got += fmt.Sprint(err != nil); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Take and the readers of columns give what Next and the readers of tuples give: values, the first error, and the tuple that it names.
func TestColumns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		width := rapid.SampledFrom([]int{0, 1, 2, 3, 17}).Draw(t, "fields")
		names := make([]string, width)
		for i := range names {
			names[i] = fmt.Sprint("f", i)
		}
		f, err := NewFields(names...)
		if err != nil {
			t.Skip(err)
		}
		var kept keeper
		var payload []byte
		row, field := NewRow(f, &kept), rapid.IntRange(-1, width).Draw(t, "field")
		ints, odd := rapid.Bool().Draw(t, "ints"), rapid.IntRange(0, 60).Draw(t, "odd")
		for n := range rapid.IntRange(1, 30).Draw(t, "tuples") {
			row.Begin()
			for i := range width {
				switch {
				case i != field, n == odd, n == odd+3:
					writeAny(t, row)
				case ints:
					row.Int(rapid.Int64().Draw(t, "int"))
				default:
					row.Bytes(rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "text"))
				}
			}
			if err := row.Emit(); err != nil {
				t.Fatal(err)
			}
			if payload = append(payload, kept...); rapid.IntRange(0, 9).Draw(t, "mark") == 0 {
				payload = AppendWatermark(payload, 7)
			}
		}
		payload = payload[:len(payload)-rapid.IntRange(0, 1).Draw(t, "cut")]
		most := rapid.IntRange(1, 40).Draw(t, "most")
		one := func(b *Batch) (values []any) {
			for len(values) < most && b.Next() {
				if ints {
					values = append(values, b.Tuple().Int(field))
				} else {
					values = append(values, b.Tuple().Bytes(field))
				}
			}
			return values
		}
		all := func(b *Batch) (values []any) {
			n := b.Take(most)
			if ints {
				for _, v := range b.AppendInts([]int64{0}, field)[1:] {
					values = append(values, v)
				}
			} else {
				for _, v := range b.AppendBytes([][]byte{nil}, field)[1:] {
					values = append(values, v)
				}
			}
			if len(values) != n {
				t.Fatalf("%d values of %d tuples", len(values), n)
			}
			return values[:b.Taken()]
		}
		origin := Origin{First: 5, Fields: f}
		if got, want := batches(payload, origin, all), batches(payload, origin, one); got != want {
			t.Fatalf("got\n%s\nwant\n%s", got, want)
		}
	})
}

// batches describes what is read from a payload in batches, up to the first error.
func batches(payload []byte, o Origin, read func(*Batch) []any) (text string) {
	var c Cursor
	var b Batch
	c.Reset(payload, o)
	for {
		item, err := c.Next()
		if text += fmt.Sprintln(item, err); item == None {
			return text
		}
		if item != Data {
			continue
		}
		b.Reset(&c)
		text += fmt.Sprintln(read(&b), b.Taken(), c.Seq(), c.Offset(), c.Tuple().Err())
		if c.Tuple().Err() != nil {
			return text + fmt.Sprintf("%x", c.Tuple().Encoded())
		}
	}
}

// The first tuple with an error is named, whichever column is read first. Tuples of other widths end a batch of a cursor without fields.
func TestColumnsNameFirstError(t *testing.T) {
	var c Cursor
	var b Batch
	c.Reset([]byte{0x92, 1, 2, 0x92, 3, 0xa0, 0x92, 0xa0, 4, 0x92, 5, 0xa0, 0x91, 6}, Origin{First: 1})
	_, _ = c.Next()
	b.Reset(&c)
	none, n := b.Take(0), b.Take(1<<40)
	first, second := b.AppendInts(nil, 0), b.AppendInts(nil, 1)
	if got := fmt.Sprint(none, n, first, second, c.Seq(), c.Tuple().Err() != nil, b.Take(1)); got != "0 4 [1 3 0 5] [2 0 4 0] 2 true 0" {
		t.Error(got)
	}
}

// firstBatch returns the batch at the first tuple of a payload.
func firstBatch(payload ...byte) *Batch {
	c, b := new(Cursor), new(Batch)
	c.Reset(payload, Origin{First: 1})
	_, _ = c.Next()
	b.Reset(c)
	return b
}

// No tuple that was taken goes unread in silence: those of a Take stay readable after Next, and a column without a Take is an error.
func TestColumnsAfterNext(t *testing.T) {
	b := firstBatch(0x91, 1, 0x91, 0xff, 0x91, 3)
	if got := fmt.Sprint(b.Take(2), b.Next(), b.AppendInts(nil, 0), b.Tuple().Int(0), b.Taken(), b.Tuple().Err()); got != "2 true [1 -1] 3 3 <nil>" {
		t.Error(got)
	}
	b = firstBatch(0x91, 1)
	if b.Next(); len(b.AppendInts(nil, 0)) > 0 || b.Tuple().Err() != errNoTake {
		t.Errorf("a column without a Take has error %v", b.Tuple().Err())
	}
}

// A bolt that appends to a value of a column does not overwrite the next tuple in the frame.
func TestColumnValuesHaveNoRoom(t *testing.T) {
	b := firstBatch(0x91, 0xa1, 'a', 0x91, 0xa1, 'b')
	b.Take(2)
	words := b.AppendBytes(nil, 0)
	if longer := append(words[0], "xyz"...); string(words[1]) != "b" {
		t.Errorf("%q has made %q of the second word", longer, words[1])
	}
}

// Take leaves a tuple whose last value lacks one byte.
func TestTakeEndsBeforeCutValue(t *testing.T) {
	if n := firstBatch(0x91, 0xa1, 'a', 0x91, 0xa1, 'b', 0x91, 0xa2, 'c').Take(3); n != 2 {
		t.Errorf("%d tuples were taken, want 2", n)
	}
}
