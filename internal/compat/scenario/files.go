package scenario

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// textFiles stops within a plain file that follows another, and within a compressed one. It has the
// file sink in each mode.
var textFiles = Scenario{Shape: "files", Prepare: prepareFiles, Build: buildFiles, Got: Published, Want: wantFiles}

// A place is where a line was found.
type place struct {
	Sink           string
	Text           string
	Number, Offset int64
}

// firstFile is how many lines the first plain file has.
const firstFile = 500

func textOf(from, to int64) (text []byte) {
	for n := from; n < to; n++ {
		text = fmt.Appendf(text, "%05d\n", n)
	}
	return text
}

func prepareFiles(e *Env) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(textOf(0, e.Size))
	return errors.Join(err, w.Close(), os.Mkdir("in", 0o755),
		os.WriteFile("in/a.txt", textOf(0, firstFile), 0o644),
		os.WriteFile("in/b.txt", textOf(firstFile, e.Size), 0o644),
		os.WriteFile("in/c.gz", packed.Bytes(), 0o644))
}

func buildFiles(e *Env) topology.Topology {
	t := stream.New("files")
	read := func(name, pattern string) stream.Stream[place] {
		return stream.FlatMap(stream.From(t, name, pausing(e, files.Lines(pattern))), name+"-read", func(l files.Line, out func(place)) {
			n := number(l.Text)
			if e.Read(name, n); n%10 == 0 {
				out(place{Text: string(l.Text), Number: l.Number, Offset: l.Offset})
			}
		})
	}
	all := stream.Merge(read("plain", "in/*.txt"), read("packed", "in/*.gz"))
	to := func(name string, options ...files.Option) *stream.SinkStep[place] {
		named := stream.Map(all, name+"-name", func(p place) place { p.Sink = name; return p })
		return stream.To(named, name, files.Sink[place](e.out(name), options...))
	}
	to("parts").Parallel(2)
	to("rolled", files.Roll(5000))
	to("single", files.Single())
	to("json", files.JSON())
	return t
}

// number reads the digits at the start of a text.
func number(text []byte) (n int64) {
	for _, c := range text {
		if c < '0' || c > '9' {
			break
		}
		n = n*10 + int64(c-'0')
	}
	return n
}

func wantFiles(size int64) (want []string) {
	for n := int64(0); n < size; n += 10 {
		inPlain := n
		if n >= firstFile {
			inPlain -= firstFile
		}
		for _, i := range []int64{n, inPlain} {
			for _, sink := range []string{"parts", "rolled", "single"} {
				want = append(want, fmt.Sprintf("%s\t%05d\t%d\t%d", sink, n, i+1, i*6))
			}
			want = append(want, fmt.Sprintf(`{"Sink":"json","Text":"%05d","Number":%d,"Offset":%d}`, n, i+1, i*6))
		}
	}
	return want
}
