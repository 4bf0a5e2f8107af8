//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// letters has sources with dead letters for bad records of JSON, CSV and Avro. The sink has published some that
// the sources must emit again. Format 8 did not record their reasons, which the decoders word.
var letters = Scenario{
	Shape: "letters", Prepare: prepareLetters, Build: buildLetters, Got: Published, Want: wantLetters, Stalls: true,
}

func init() { All = append(All, under(letters, strategy.Backtrack)...) }

// A record is what the sources of connectors decode.
type record struct {
	N    int64
	Text string
}

// A nested record is beyond the reader of plain JSON.
type nested struct {
	N    int64
	Tags []string
	Part struct{ Small int8 }
}

// An input is records of one format. A bad one follows every pauseEvery good ones, and ends a turn of the source.
type input struct {
	good func(n int64) string
	bad  []string // they take turns
}

var (
	jsonInput = input{
		good: func(n int64) string { return fmt.Sprintf(`{"N":%d}`, n) },
		bad:  []string{`no JSON`, `{"N":"text"}`, `{"N":1`, `{"N":1.5}`, `[1]`, `{"N":1} more`, `{"N":1,}`},
	}
	nestedInput = input{
		good: jsonInput.good,
		bad:  append([]string{`{"Tags":[1]}`, `{"Part":{"Small":300}}`, `{"Tags":["\x"]}`}, jsonInput.bad...),
	}
	csvInput = input{
		good: func(n int64) string { return fmt.Sprint(n, ",a") },
		bad:  []string{`text,a`, `1`, `1,a,b`, `1.5,a`},
	}
	avroInput = input{
		good: func(n int64) string { return string(binary.AppendVarint(nil, n)) + "\x02a" },
		bad:  []string{"\x02", "\x02\x08a", "\x02\x01", "\x02\x02ab"},
	}
)

// badAfter returns the bad record that follows a good one, if there is one.
func (in input) badAfter(n int64) (string, bool) {
	return in.bad[int(n/pauseEvery)%len(in.bad)], n%pauseEvery == 0
}

// BadBefore returns how many bad records lie before a good one.
func BadBefore(n int64) int64 { return (n + pauseEvery - 1) / pauseEvery }

func (in input) records(size int64) (all []string) {
	for n := range size {
		all = append(all, in.good(n))
		if bad, ok := in.badAfter(n); ok {
			all = append(all, bad)
		}
	}
	return all
}

func (in input) lines(size int64) (text []byte) {
	for _, r := range in.records(size) {
		text = fmt.Appendln(text, r)
	}
	return text
}

// wantDead returns the lines of deadLines.
func (in input) wantDead(source string, size int64) (want []string) {
	for n := range size {
		if bad, ok := in.badAfter(n); ok {
			want = append(want, fmt.Sprintf("dead %s %q", source, bad))
		}
	}
	return want
}

// deadLines returns a line for each dead letter of a source. Its place and its reason are the stamp.
func deadLines[T any](of stream.Stream[T], source string) stream.Stream[string] {
	return stream.Map(stream.DeadLetters[[]byte](of), source+"-dead", func(d stream.Dead[[]byte]) string {
		return fmt.Sprintf("dead %s %q%s%s %q", source, d.Value, stampMark, d.ID, d.Reason)
	})
}

// eventsFrom turns the records of a source into the events of their numbers, and reports each to Read.
func eventsFrom[T any](e *Env, in stream.Stream[T], source string, number func(T) int64) stream.Stream[event] {
	return stream.Map(in, source+"-read", func(v T) event {
		e.Read(source, number(v))
		return eventOf(number(v))
	})
}

func (r record) number() int64 { return r.N }
func (r nested) number() int64 { return r.N }

// tenths returns a line for every tenth event.
func tenths(in stream.Stream[event], label string) stream.Stream[string] {
	return stream.FlatMap(in, label+"-tenth", func(v event, out func(string)) {
		if v.N%10 == 0 {
			out(line(label, v.N))
		}
	})
}

func wantTenths(label string, size int64) (want []string) {
	for n := int64(0); n < size; n += 10 {
		want = append(want, line(label, n))
	}
	return want
}

func prepareLetters(e *Env) error {
	var framed []byte
	for _, r := range avroInput.records(e.Size) {
		framed = binary.AppendUvarint(framed, uint64(len(r)))
		framed = append(framed, r...)
	}
	return errors.Join(
		os.WriteFile("json", jsonInput.lines(e.Size), 0o644),
		os.WriteFile("nested", nestedInput.lines(e.Size), 0o644),
		os.WriteFile("csv", append([]byte("N,Text\n"), csvInput.lines(e.Size)...), 0o644),
		os.WriteFile("avro", framed, 0o644))
}

func buildLetters(e *Env) topology.Topology {
	t := stream.New("letters")
	e.write(
		readLetters(e, t, "json", format.JSON[record](), record.number),
		readLetters(e, t, "nested", format.JSON[nested](), nested.number),
		readLetters(e, t, "csv", format.CSV[record](), record.number),
		readLetters(e, t, "avro", avro.Plain[record](""), record.number))
	return t
}

// readLetters returns the lines about the good and the bad records of a file.
func readLetters[T any](
	e *Env, t *stream.Topology, file string, f format.Format[T], number func(T) int64,
) stream.Stream[string] {
	in := stream.From(t, file, files.Read(f, file))
	return stream.Merge(tenths(eventsFrom(e, in, file, number), file), deadLines(in, file))
}

func wantLetters(size int64) (want []string) {
	inputs := map[string]input{"json": jsonInput, "nested": nestedInput, "csv": csvInput, "avro": avroInput}
	for file, in := range inputs {
		want = append(want, wantTenths(file, size)...)
		want = append(want, in.wantDead(file, size)...)
	}
	return want
}
