// Requests answers NATS requests from the state of a running topology, as Storm's DRPC does. It counts the words
// that are published to "words.add", and answers a request to "words.count" with the sum of the counts of its words.
//
//	go run ./examples/requests                                  a demo, with a NATS server and a client of its own
//	go run ./examples/requests --nats localhost --dir store     until you stop it
//	nats publish words.add "to be or not to be"
//	nats request words.count "to be"
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/natssink"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A Request identifies one. Its reply subject would not do: a client may use that for several at once.
type Request struct {
	Number int64
	Reply  string
}

// A Word is one word of a message.
type Word struct {
	Text  string
	Of    Request // zero if the word is to be counted
	Parts int     // how many words the request has
}

// An Answer is the sum for some of the words of a request.
type Answer struct {
	To      Request
	Sum     int64
	Missing int // words that the sum lacks
}

// program declares the topology. One source takes both subjects, so a request sees what its client has added before.
func program(nc *nats.Conn) *stream.Topology {
	t := stream.New("requests")
	messages := stream.From(t, "messages", journal.Messages(nc, "words.*"))
	words := stream.Process("split", newSplitter, stream.On(messages, (*splitter).Message))
	byText := stream.KeyBy(words, func(w Word) string { return w.Text })
	parts := stream.Process("count", newCounter, stream.OnKeyed(byText, (*counter).Word)).Parallel(2)
	byRequest := stream.KeyBy(parts, func(a Answer) Request { return a.To })
	answers := stream.Process("gather", newGatherer, stream.OnKeyed(byRequest, (*gatherer).Part)).Parallel(2)
	stream.To(answers, "reply", natssink.Reply(nc, format.Func(nil, appendSum), replyOf))
	return t
}

func replyOf(a Answer) string { return a.To.Reply }

func appendSum(dst []byte, a Answer) ([]byte, error) { return strconv.AppendInt(dst, a.Sum, 10), nil }

// A splitter numbers the requests, and cuts messages into words. Its field is saved with its snapshots.
type splitter struct{ requests int64 }

func newSplitter() *splitter { return new(splitter) }

// Message emits the words that are to be counted, or those of a request.
func (s *splitter) Message(_ *stream.Context, m journal.Message, out func(Word)) error {
	texts := strings.Fields(string(m.Data))
	var request Request
	switch {
	case m.Subject == "words.count" && m.Reply != "":
		s.requests++
		request = Request{Number: s.requests, Reply: m.Reply}
		if len(texts) == 0 { // it gets an answer too
			texts = []string{""}
		}
	case m.Subject != "words.add":
		return nil
	}
	for _, text := range texts {
		out(Word{Text: text, Of: request, Parts: len(texts)})
	}
	return nil
}

// A counter keeps the counts of its share of the words.
type counter struct{ counts *stream.State[string, int64] }

func newCounter() *counter { return new(counter) }

func (c *counter) Open(ctx *stream.Context) (err error) {
	c.counts, err = stream.OpenState[string, int64](ctx, "counts")
	return err
}

// Word counts a word, or emits its part of an answer.
func (c *counter) Word(_ *stream.Context, w Word, out func(Answer)) error {
	if w.Of.Reply == "" {
		*c.counts.At(w.Text)++
		return nil
	}
	count, _ := c.counts.Get(w.Text)
	out(Answer{To: w.Of, Sum: count, Missing: w.Parts - 1})
	return nil
}

// A gatherer adds up the parts of each answer. Each part arrives exactly once, so it needs no timeout.
type gatherer struct {
	open *stream.State[Request, Answer]
}

func newGatherer() *gatherer { return new(gatherer) }

func (g *gatherer) Open(ctx *stream.Context) (err error) {
	g.open, err = stream.OpenState[Request, Answer](ctx, "open")
	return err
}

// Part emits the answer when it has all parts.
func (g *gatherer) Part(_ *stream.Context, part Answer, out func(Answer)) error {
	if earlier, found := g.open.Get(part.To); found {
		part.Sum += earlier.Sum
		part.Missing = earlier.Missing - 1
	}
	if part.Missing > 0 {
		g.open.Put(part.To, part)
		return nil
	}
	g.open.Delete(part.To)
	out(part)
	return nil
}

func main() {
	if len(os.Args) == 1 && !askback.InCluster() {
		if err := demonstrate(context.Background(), os.Stdout); err != nil {
			log.Fatal(err)
		}
		return
	}
	var url string
	cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&url, "nats", nats.DefaultURL, "`URL` of the NATS server that has the subjects")
		},
		Build: func([]string) (topology.Topology, error) {
			nc, err := nats.Connect(url, nats.MaxReconnects(-1))
			return program(nc), err
		},
	}.Main()
}
