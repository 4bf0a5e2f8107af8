//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// watched has the endless sources of files, which log ahead, and a webhook with requests in its journal.
//
// Watch knows a file by its inode, which no archive keeps. So the restored source gives up the file of its position,
// and reads the unpacked one whole. A step drops what it has seen.
var watched = Scenario{
	Shape: "watched", Outside: NATS, Endless: true, Prepare: prepareWatched, Build: buildWatched, Got: Published,
	Want: func(size int64) []string { return append(wantStamped("file")(size), wantTenths("hook", size)...) },

	Dropped: Size / pauseEvery,
}

func init() { All = append(All, under(watched, strategy.Backtrack)...) }

func prepareWatched(e *Env) error {
	var text []byte
	for n := range e.Size {
		text = fmt.Appendln(text, jsonInput.good(n))
	}
	return errors.Join(
		os.Mkdir("inbox", 0o755),
		os.WriteFile("inbox/records", text, 0o644),
		os.WriteFile("app.log", jsonInput.lines(e.Size), 0o644),
		prepareJournal(e))
}

func buildWatched(e *Env) topology.Topology {
	t := stream.New("watched")
	found := stream.From(t, "inbox", files.Watch(format.JSON[record](), "inbox").Settle(0).SkipLost())
	slowly := stream.Map(found, "slowly", func(r record) record {
		if e.Pauses {
			time.Sleep(time.Millisecond)
		}
		return r
	})
	inbox := stream.Process("rising", func() *rising { return new(rising) }, stream.On(slowly, (*rising).take))
	log := stream.From(t, "log", files.Follow(format.JSON[record](), "app.log")).Drop()
	pushed := journal.Options{
		Stream: "pushed", MaxBytes: 1 << 20, MaxAge: century, Window: century, Timeout: time.Minute,
	}
	hook := stream.From(t, "hook", journal.Webhook("127.0.0.1:0", format.JSON[int64]()).Conn(e.NATS).Journal(pushed))
	e.write(
		e.stamp("file", eventsFrom(e, inbox, "inbox", record.number), eventsFrom(e, log, "log", record.number)),
		tenths(eventsFrom(e, hook, "hook", func(n int64) int64 { return n }), "hook"))
	return t
}

// rising passes each number once.
type rising struct{ next *stream.State[string, int64] }

func (r *rising) Open(c *stream.Context) (err error) {
	r.next, err = stream.OpenState[string, int64](c, "next")
	return err
}

func (r *rising) take(_ *stream.Context, v record, out func(record)) error {
	if next := r.next.At(""); v.N >= *next {
		*next = v.N + 1
		out(v)
	}
	return nil
}
