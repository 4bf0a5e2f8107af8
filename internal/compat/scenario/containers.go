//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"os"
	"slices"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// containers stops within files of Parquet and of Avro that it reads, and within parts of both that it writes.
var containers = Scenario{
	Shape: "containers", Prepare: prepareContainers, Build: buildContainers, Got: gotContainers,
	Want: func(size int64) []string { return slices.Repeat(wantStamped("record")(size), 2) },
}

func init() { All = append(All, under(containers, strategy.Backtrack)...) }

func prepareContainers(e *Env) error {
	t := stream.New("prepare")
	all := stream.From(t, "records", stream.Generate(e.Size, func(n int64) record { return record{n, "a"} }))
	stream.To(all, "parquet", files.Write(parquet.Format[record](), "in.parquet", files.Single()))
	stream.To(all, "avro", files.Write(avro.Container[record](""), "in.avro", files.Single()))
	_, err := askback.Run(context.Background(), t)
	return err
}

func buildContainers(e *Env) topology.Topology {
	t := stream.New("containers")
	read := func(name string, f format.Format[record]) stream.Stream[event] {
		return eventsFrom(e, stream.From(t, name, files.Read(f, "in."+name)), name, record.number)
	}
	lines := e.stamp("record", read("parquet", parquet.Format[record]()), read("avro", avro.Container[record]("")))
	all := stream.Map(lines, "record", func(text string) record { return record{Text: text} })
	stream.To(all, "out", files.Write(parquet.Format[record](), e.out("parquet"), files.Roll(8000)))
	stream.To(all, "rolled", files.Write(avro.Container[record](""), e.out("avro"), files.Roll(8000)))
	return t
}

// gotContainers converts the output to text by a job of its own.
func gotContainers(e *Env) ([]string, error) {
	text := &Env{Dir: "text"}
	if err := os.MkdirAll(text.out(""), 0o755); err != nil {
		return nil, err
	}
	t := stream.New("convert")
	all := stream.Merge(
		stream.From(t, "parquet", files.Read(parquet.Format[record](), e.out("parquet*"))),
		stream.From(t, "avro", files.Read(avro.Container[record](""), e.out("avro*"))))
	text.write(stream.Map(all, "text", func(r record) string { return r.Text }))
	if _, err := askback.Run(context.Background(), t); err != nil {
		return nil, err
	}
	return Published(text)
}
