//go:build unix

// Package debeziumtest runs Debezium's embedded engine against a PostgreSQL of package pgtest, and collects its events.
//
// It is for system tests (package suite). It needs Java and Maven, which fetches Debezium into the user's cache.
package debeziumtest

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/kafkatest/broker"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

var (
	//go:embed pom.xml
	pom []byte
	//go:embed Tool.java
	tool []byte
)

// Prefix precedes the name of a table of the schema public in that of its topic.
const Prefix = "shop.public."

const patience = 5 * time.Minute

// An Event has a key and a value as Kafka Connect's JsonConverter writes them, with schemas and without.
type Event struct {
	Topic      string
	JSON, Bare [2][]byte
}

// An Engine is a running Debezium.
type Engine struct {
	t      testing.TB
	events *json.Decoder
	stop   func() (said string)
}

// Start runs an engine until the test ends. It takes a snapshot of all tables, and then follows them.
// Its settings are the defaults, but that it sends truncates. The server must be one of pgtest.StartLogical.
func Start(t testing.TB, pg *pgtest.Server) *Engine {
	t.Helper()
	suite.Uses(t, "Java")
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	path, err := broker.InstallTool(ctx, "debezium", pom, tool)
	if errors.Is(err, broker.ErrMissing) {
		suite.Lacks(t, err.Error())
	}
	must.Do(t, err)

	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, "java", "-cp", path, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Tool",
		"name=shop", "topic.prefix=shop", "connector.class=io.debezium.connector.postgresql.PostgresConnector",
		"offset.storage=org.apache.kafka.connect.storage.MemoryOffsetBackingStore", "plugin.name=pgoutput",
		"database.hostname=127.0.0.1", "database.port="+relay(t, pg), "database.user=askback", "database.dbname=postgres",
		"database.sslmode=disable", "skipped.operations=none", "poll.interval.ms=50")
	cmd.Stderr = &said
	input, err := cmd.StdinPipe() // the engine ends with it, so also if this process is killed
	must.Do(t, err)
	output, err := cmd.StdoutPipe()
	must.Do(t, err)
	must.Do(t, cmd.Start())
	stop := sync.OnceValue(func() string {
		_ = input.Close()
		_ = cmd.Wait() // it has printed why it failed
		return said.String()
	})
	t.Cleanup(func() { stop() })
	return &Engine{t, json.NewDecoder(output), stop}
}

// Until returns the next events, up to one of a table, which it leaves out.
func (e *Engine) Until(table string) (events []Event) {
	e.t.Helper()
	for {
		var next Event
		err := e.events.Decode(&next)
		if err != nil {
			e.t.Fatalf("debeziumtest: no event of table %s has come: %v\n%s", table, err, e.stop())
		}
		if next.Topic == Prefix+table {
			return events
		}
		events = append(events, next)
	}
}

// relay returns a port on loopback that leads to the server's Unix socket, which Java's driver cannot use.
func relay(t testing.TB, pg *pgtest.Server) (port string) {
	dir, _, _ := strings.Cut(strings.TrimPrefix(pg.DSN(), "host="), " ")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // either side sees the error as the end of its connection
		_ = to.Close()
	}
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("unix", dir+"/.s.PGSQL.5432")
			if err != nil {
				_ = client.Close()
				continue
			}
			running.Go(func() { pass(client, server) })
			running.Go(func() { pass(server, client) })
		}
	})
	_, port, err = net.SplitHostPort(listener.Addr().String())
	must.Do(t, err)
	return port
}
