package manual_test

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// connectPrograms are the main functions of docs/connect, by the names of their programs.
var connectPrograms = map[string]func(){
	"failures": failuresMain, "large": largeMain, "visits": visitsMain,
	"receiver": receiverMain, "clicks": clicksMain, "hooks": hooksMain,
}

// Under one of these names the test binary is that program. So the pages' commands run as they
// are written, and nothing more is linked.
func init() {
	program := connectPrograms[filepath.Base(os.Args[0])]
	if program == nil {
		return
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // until the test has gone
		os.Exit(1)
	}()
	program()
	os.Exit(0)
}

func failuresMain() {
	type Failure struct {
		File string
		Line int64
		Text string
	}
	t := stream.New("failures")
	lines := stream.From(t, "lines", files.Lines("logs").Exclude("*.bak"))
	failures := stream.FlatMap(lines, "grep", func(l files.Line, out func(Failure)) {
		if bytes.Contains(l.Text, []byte("ERROR")) { // l.Text is valid only during this call
			out(Failure{l.File, l.Number, string(l.Text)})
		}
	})
	stream.To(failures, "out", files.Sink[Failure]("out/failures", files.JSON()))
	cli.Main(t)
}

func largeMain() {
	cli.Program{Build: func([]string) (topology.Topology, error) {
		nc, err := nats.Connect(os.Getenv("NATS_URL"), nats.MaxReconnects(-1))
		if err != nil {
			return nil, err
		}
		t := stream.New("large")
		orders := stream.From(t, "orders", jetstream.Messages(nc, "ORDERS").Subjects("orders.eu.>"))
		large := stream.Filter(orders, "filter", func(m jetstream.Message) bool { return len(m.Data) > 1000 })
		stream.To(large, "out", jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "LARGE", Subject: "large"},
			func(m jetstream.Message) jetstream.Message { return jetstream.Message{Data: m.Data} }))
		return t, nil
	}}.Main()
}

func visitsMain() {
	type Visit struct {
		LineNumber int64  // column line_number
		URL        string `db:"path"`
	}
	t := stream.New("visits")
	lines := stream.From(t, "lines", files.Lines("visits.txt"))
	visits := stream.Map(lines, "parse", func(l files.Line) Visit { return Visit{l.Number, string(l.Text)} })
	rejected := stream.To(visits, "rows", postgres.Sink[Visit](postgres.Config{
		Open:  func() (*sql.DB, error) { return sql.Open("pgx", os.Getenv("DSN")) },
		Table: "visits",
	})).DeadLetters()
	stream.To(rejected, "rejected", files.Sink[stream.Dead[Visit]]("rejected.json", files.JSON(), files.Single()))
	cli.Main(t)
}

func receiverMain() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	nc, err := nats.Connect(os.Getenv("NATS_URL"), nats.MaxReconnects(-1))
	check(err)
	defer nc.Close()
	j, err := journal.Open(ctx, nc, journal.Options{Stream: "clicks"})
	check(err)
	check(j.Listen("clicks.>"))
	server, err := journal.NewServer(j, journal.ServerOptions{Addr: os.Getenv("ADDR")}) // such as 127.0.0.1:8080
	check(err)
	check(server.Serve(ctx)) // until a signal; it answers the requests that have begun
	check(j.Close())
}

func clicksMain() {
	nc, err := nats.Connect(os.Getenv("NATS_URL"), nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	t := stream.New("clicks")
	clicks := stream.From(t, "clicks", jetstream.Messages(nc, "clicks").Lines().Purge())
	line := func(dst []byte, m jetstream.Message) []byte {
		return append(append(dst, m.Subject+" "...), m.Data...)
	}
	stream.To(clicks, "out", files.Sink[jetstream.Message]("seen", files.Format(line)))
	cli.Main(t)
}
