package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The markers of TestPrivateText. Only the role operate may read the first, and nobody the second.
const (
	inRecord   = "marker-of-a-record"
	inPassword = "marker-of-a-password"
)

// A minor is a record that each job of TestPrivateText fails at.
type minor struct {
	ID    int64
	Email string
	Age   int64
}

// surroundings are the files and servers of those jobs. Workers read them from a file.
type surroundings struct {
	Dir, Postgres, Kafka, Topic, NATS, HTTP, Webhook string
}

const surroundingsFile = "surroundings.json"

// failingJob returns the job of a name, which has its surroundings in a directory.
func failingJob(name, dir string) *stream.Topology {
	var s surroundings
	text := must.Get(os.ReadFile(filepath.Join(dir, surroundingsFile)))
	if err := json.Unmarshal(text, &s); err != nil {
		panic(err)
	}
	t := stream.New(name)
	failingJobs[name].build(t, s)
	return t
}

// A failing job has a problem, or fails for good.
type failing struct {
	operate string // what the role operate reads about it
	view    string // what the role view still reads
	build   func(t *stream.Topology, s surroundings)
}

var failingJobs = map[string]failing{
	"error": {inRecord, "task out.0 could not process tuple in.0>out.0#1", func(t *stream.Topology, s surroundings) {
		s.each(t, func(m minor) error { return errors.New("unknown address " + m.Email) })
	}},
	"outage": {inRecord, "task out.0 waits for the outside", func(t *stream.Topology, s surroundings) {
		s.each(t, func(m minor) error {
			return bolt.Outage(fmt.Errorf("look up %s at db://me:%s@here", m.Email, inPassword))
		})
	}},
	"panic": {inRecord, "task out.0", func(t *stream.Topology, s surroundings) {
		s.each(t, func(m minor) error { panic(m.Email) })
	}},
	"crash": {"panic: " + inRecord, "exit status 2: panic", func(t *stream.Topology, s surroundings) {
		s.each(t, func(m minor) error {
			fmt.Println(m.Email)
			slog.Warn(m.Email)
			go func() { panic(m.Email) }()
			select {}
		})
	}},
	"csv": {inRecord, "task in.0", func(t *stream.Topology, s surroundings) {
		ignore(stream.From(t, "in", files.Read(format.CSV[minor](), filepath.Join(s.Dir, "bad.csv"))))
	}},
	"files": {inRecord, "cannot be read as text", func(t *stream.Topology, s surroundings) {
		ignore(stream.From(t, "in", files.Read(format.Text(), filepath.Join(s.Dir, "*.gz"))))
	}},
	"insert": {inRecord, "task out.0", func(t *stream.Topology, s surroundings) {
		stream.To(s.minors(t), "out", postgres.Sink[minor](adults(s.Postgres)))
	}},
	"hold": {inRecord, "(SQLSTATE 23514)", func(t *stream.Topology, s surroundings) {
		config := adults(s.Postgres)
		config.Hold = true
		stream.To(s.minors(t), "out", postgres.Sink[minor](config))
	}},
	"mirror": {inRecord, "table adults refuses a row", func(t *stream.Topology, s surroundings) {
		config := adults(s.Postgres)
		config.Key = []string{"id"}
		table.To(postgres.Table[minor](follow(t, s.Postgres), "minors"), "out", postgres.Mirror[minor](config))
	}},
	"follow": {inRecord, "until a bad row is corrected", func(t *stream.Topology, s surroundings) {
		type misfit struct{ ID, Email int64 }
		config := adults(s.Postgres)
		config.Table, config.Key = "misfits", []string{"id"}
		table.To(postgres.Table[misfit](follow(t, s.Postgres), "minors"), "out", postgres.Mirror[misfit](config))
	}},
	"dsn": {"no valid connection string", "no valid connection string", func(t *stream.Topology, s surroundings) {
		stream.To(s.minors(t), "out", postgres.Sink[minor](adults(s.Postgres+" password = a "+inPassword)))
	}},
	"kafka": {inRecord, "task in.0", func(t *stream.Topology, s surroundings) {
		config := kafka.Config{Brokers: []string{s.Kafka}}
		ignore(stream.From(t, "in", kafka.Source(config, format.JSON[minor](), s.Topic)))
	}},
	"kafka-login": {"SASL", "Config.SASL", func(t *stream.Topology, s surroundings) {
		config := kafka.Config{Brokers: []string{s.Kafka}, SASL: kafka.Plain("me", markedPassword)}
		stream.To(s.minors(t), "out", kafka.Sink(config, format.JSON[minor](), s.Topic))
	}},
	"s3": {inRecord, "status 403", func(t *stream.Topology, s surroundings) {
		keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "me", SecretAccessKey: inPassword}, nil
		})
		config := s3.Config{Endpoint: s.HTTP, Region: "us-east-1", Credentials: keys}
		ignore(stream.From(t, "in", s3.Read(config, format.Text(), "s3://bucket/in/")))
	}},
	"jetstream": {inRecord, "task in.0", func(t *stream.Topology, s surroundings) {
		messages := jetstream.Messages(s.connect(), "minors")
		ignore(stream.From(t, "in", jetstream.Read(messages, format.JSON[minor]())))
	}},
	"publish": {inRecord, "stream minors does not take", func(t *stream.Topology, s surroundings) {
		elsewhere := func(m minor) jetstream.Message { return jetstream.Message{Subject: m.Email} }
		config := jetstream.SinkConfig{Conn: s.connect(), Stream: "minors", Timeout: 2 * time.Second}
		stream.To(s.minors(t), "out", jetstream.Sink(config, elsewhere))
	}},
	"http": {inRecord, "503 Service Unavailable", func(t *stream.Topology, s surroundings) {
		config := httpsink.Config{URL: s.HTTP, User: "me", Password: markedPassword}
		stream.To(s.minors(t), "out", httpsink.Sink(config, format.JSON[minor]()))
	}},
	"webhook": {inRecord, "task in.0", func(t *stream.Topology, s surroundings) {
		ignore(stream.From(t, "in", journal.Webhook(s.Webhook, format.JSON[picky]()).Token(inPassword)))
	}},
}

// A picky value cannot be decoded, and its error quotes the record.
type picky struct{ Email string }

func (*picky) UnmarshalJSON(text []byte) error { return fmt.Errorf("unwelcome: %s", text) }

func markedPassword() ([]byte, error) { return []byte(inPassword), nil }

func (s surroundings) minors(t *stream.Topology) stream.Stream[minor] {
	return stream.From(t, "in", files.Read(format.CSV[minor](), filepath.Join(s.Dir, "minors.csv"))).Rebalance()
}

func (s surroundings) each(t *stream.Topology, take func(minor) error) {
	stream.ForEach(s.minors(t), "out", func(_ context.Context, m minor) error { return take(m) })
}

func (s surroundings) connect() *nats.Conn {
	return must.Get(nats.Connect(s.NATS, nats.MaxReconnects(-1), nats.UserInfo("me", inPassword)))
}

func ignore[T any](values stream.Stream[T]) {
	stream.ForEach(values, "out", func(context.Context, T) error { return nil })
}

func adults(dsn string) postgres.Config {
	return postgres.Config{Table: "adults", Open: func() (*sql.DB, error) { return sql.Open("pgx", dsn) }}
}

func follow(t *stream.Topology, dsn string) *postgres.Database {
	return postgres.Follow(t, "in", postgres.FollowConfig{DSN: func() (string, error) { return dsn, nil }})
}
