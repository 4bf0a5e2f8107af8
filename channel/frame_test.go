package channel_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// item returns a tuple of one short string, encoded.
func item(s string) []byte {
	b := append([]byte{0x91, 0xa0 | byte(len(s))}, s...)
	if n, kind, err := tuple.Skip(b); err != nil || n != len(b) || kind != tuple.Data {
		panic(fmt.Sprint("not an item: ", s))
	}
	return b
}

// frame returns a frame of items. Before is the frame that it continues; the zero Frame: none.
func frame(before channel.Frame, items ...[]byte) channel.Frame {
	f := channel.Frame{Raw: append(make([]byte, channel.HeaderSize), bytes.Join(items, nil)...)}
	f.Header = channel.Header{
		Plan: 0xfeed, Channel: 7, Incarnation: 3, First: max(before.First, 1) + msgid.Seq(before.Count), Count: uint32(len(items)),
		Before: before.After, After: channel.Checksum(before.After, f.Payload()),
	}
	f.WriteHeader()
	return f
}

func firstFrame(items ...[]byte) channel.Frame { return frame(channel.Frame{}, items...) }

func TestRestamp(t *testing.T) {
	f := firstFrame(item("a"), item("b"))
	sum := f.After
	f.Incarnation = 99
	f.WriteHeader()
	got, err := channel.Decode(f.Raw)
	if err != nil || got.Incarnation != 99 || f.Incarnation != 99 || got.After != sum {
		t.Errorf("restamped: %+v, %v", got.Header, err)
	}
}

func TestStamp(t *testing.T) {
	f := firstFrame(item("a"))
	f.Flags = 0x81
	f.WriteHeader()
	got, err := channel.Decode(f.Raw)
	if err != nil || got.Flags != 0x81 || f.Flags != 0x81 || got.After != f.After {
		t.Errorf("stamped: %+v, %v", got.Header, err)
	}
}

func TestCut(t *testing.T) {
	f := frame(firstFrame(item("before")), item("a"), item("bb"), tuple.AppendWatermark(nil, 9), item("dddd"), tuple.AppendEnd(nil)) // 2-6
	cut, err := f.Cut(3, 4)
	if err != nil {
		t.Fatal(err)
	}
	if want := tuple.AppendWatermark(item("bb"), 9); !bytes.Equal(cut.Payload(), want) || cut.First != 3 || cut.Count != 2 {
		t.Errorf("cut %+v %x, want 3-4 %x", cut.Header, cut.Payload(), want)
	}
	cut.Raw[channel.HeaderSize] ^= 1
	if _, err := channel.Decode(f.Raw); err != nil {
		t.Errorf("the cut shares the frame's memory: %v", err)
	}
	for _, r := range [][2]msgid.Seq{{1, 2}, {6, 7}, {4, 3}, {0, 0}, {7, 7}, {0, math.MaxUint64}, {2, math.MaxUint64}} {
		if _, err := f.Cut(r[0], r[1]); !errors.Is(err, channel.ErrOutside) {
			t.Errorf("cut %d: %v, want ErrOutside", r, err)
		}
	}
}

// A frame with correct checksums and damaged items.
func TestCutMalformed(t *testing.T) {
	for name, payload := range map[string][]byte{
		"fewer items": item("a"), "more items": bytes.Repeat(item("a"), 3), "not items": {0xc1, 0xff}, "half an item": {0x91, 0xa5, 'x'},
	} {
		f := firstFrame(payload, nil)
		if _, err := f.Cut(1, 2); !errors.Is(err, channel.ErrDamaged) {
			t.Errorf("%s: %v, want ErrDamaged", name, err)
		}
	}
}

func TestDecodeErrors(t *testing.T) {
	good := firstFrame(item("one"), item("two")).Raw
	with := func(change func(b []byte)) []byte { // the header checksum is made right again
		b := append([]byte(nil), good...)
		change(b)
		seal(b)
		return b
	}
	signal := (&channel.Signal{Kind: channel.Mark}).AppendBinary(nil)
	for _, c := range []struct {
		name string
		raw  []byte
		want error
	}{
		{"nothing", nil, channel.ErrForeign},
		{"text", []byte("hello, is this the right subject?"), channel.ErrForeign},
		{"a signal", signal, channel.ErrForeign},
		{"half a header", good[:30], channel.ErrShort},
		{"header only", good[:channel.HeaderSize], channel.ErrShort},
		{"cut off", good[:len(good)-1], channel.ErrShort},
		{"too long", append(good[:len(good):len(good)], 0), channel.ErrDamaged},
		{"version", with(func(b []byte) { b[2] = 9 }), channel.ErrVersion},
		{"no items", with(func(b []byte) { b[20] = 0 }), channel.ErrDamaged},
		{"more items than bytes", with(func(b []byte) { b[20] = 200 }), channel.ErrDamaged},
		{"sequence number 0", with(func(b []byte) { b[24] = 0 }), channel.ErrDamaged},
		{"overflow", with(func(b []byte) { binary.LittleEndian.PutUint64(b[24:], math.MaxUint64-1) }), channel.ErrDamaged},
		{"other history", with(func(b []byte) { b[40]++ }), channel.ErrDamaged},
	} {
		if _, err := channel.Decode(c.raw); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
	// Every single flipped bit is found.
	for i := range len(good) * 8 {
		bad := append([]byte(nil), good...)
		bad[i/8] ^= 1 << (i % 8)
		if _, err := channel.Decode(bad); err == nil {
			t.Errorf("bit %d of byte %d flipped unseen", i%8, i/8)
		}
	}
}

func FuzzDecode(f *testing.F) {
	first := firstFrame(item("one"), item("two"))
	f.Add(first.Raw, true)
	f.Add(frame(first, tuple.AppendEnd(nil)).Raw, false)
	f.Add([]byte("AF"), false)
	f.Add(make([]byte, 100), true)
	f.Fuzz(func(t *testing.T, raw []byte, mend bool) {
		if mend && len(raw) >= channel.HeaderSize { // let the fuzzer past the checksums
			raw = append([]byte(nil), raw...)
			before := binary.LittleEndian.Uint32(raw[40:])
			binary.LittleEndian.PutUint32(raw[44:], channel.Checksum(before, raw[channel.HeaderSize:]))
			binary.LittleEndian.PutUint32(raw[48:], uint32(len(raw)-channel.HeaderSize))
			seal(raw)
		}
		fr, err := channel.Decode(raw)
		if err != nil {
			return
		}
		again := append([]byte(nil), raw...)
		clear(again[:channel.HeaderSize])
		re := channel.Frame{Header: fr.Header, Raw: again}
		re.WriteHeader()
		if !bytes.Equal(again, raw) {
			t.Fatalf("re-encoded\n%x\nfrom\n%x", again, raw)
		}
		if cut, err := fr.Cut(fr.First, fr.Last()); err == nil && !bytes.Equal(cut.Raw, raw) {
			t.Fatalf("cut whole\n%x\nfrom\n%x", cut.Raw, raw)
		}
		if cut, err := fr.Cut(fr.Last(), fr.Last()); err == nil {
			if _, err := channel.Decode(cut.Raw); err != nil {
				t.Fatalf("cut does not decode: %v", err)
			}
		}
	})
}

// seal makes the header checksum right.
func seal(raw []byte) {
	binary.LittleEndian.PutUint32(raw[52:], crc32.Checksum(raw[:52], crc32.MakeTable(crc32.Castagnoli)))
}

func BenchmarkFrameDecode(b *testing.B) {
	f := firstFrame(slices.Repeat([][]byte{item("a word")}, (16<<10-channel.HeaderSize)/8)...)
	b.SetBytes(int64(f.Len()))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := channel.Decode(f.Raw); err != nil {
			b.Fatal(err)
		}
	}
}
