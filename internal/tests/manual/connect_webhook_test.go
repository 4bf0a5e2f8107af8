package manual_test

import (
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/stream"
)

func hooksMain() {
	type Event struct{ Action string }
	t := stream.New("hooks")
	hooks := stream.From(t, "hooks", journal.Webhook(os.Getenv("ADDR"), format.JSON[Event]()))
	stream.To(hooks, "out", files.Sink[Event]("events", files.JSON()))
	stream.To(stream.DeadLetters[[]byte](hooks), "bad", files.Sink[stream.Dead[[]byte]]("rejected", files.JSON()))
	cli.Main(t)
}

func TestConnectWebhook(t *testing.T) {
	suite.System(t)
	if _, err := exec.LookPath("curl"); err != nil {
		suite.Lacks(t, "there is no curl on this machine: install Debian's package curl")
	}
	s, addr := newConnectSite(t, "http"), natstest.FreeAddress(t)
	s.env = append(s.env, "ADDR="+addr)
	start := func() func(os.Signal) (int, string) {
		stop := s.start(s.script("./hooks"))
		s.until("the source listens", func() bool {
			c, err := net.Dial("tcp", addr)
			return err == nil && c.Close() == nil
		})
		return stop
	}
	stop := start()
	s.run(s.script("opened"), 0, `{"lines":2,"seq":1}`)
	stop(os.Kill)
	start()
	s.run(s.script("opened"), 0, `{"lines":2,"seq":1,"duplicate":true}`)
	s.until("each value is written once", func() bool {
		return s.cat("events.????????") == `{"Action":"opened"}`+"\n" && strings.Count(s.cat("rejected.????????"), "request 1, value 2") > 0
	})
}

// Only the settings are checked here, so nothing listens. Package journal tests the requests.
func TestConnectWebhookSigned(t *testing.T) {
	type Event struct{ Type string }
	addr, secret, certificate := ":443", []byte("secret"), tls.Certificate{}
	source := journal.Webhook(addr, format.JSON[Event]()).
		TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}).
		GitHub(secret).
		Enrich(func(e *Event, d journal.Delivery) { e.Type = d.Header.Get("X-GitHub-Event") }, "X-GitHub-Event")
	must.Do(t, source.Verify(bolt.Strategy{}))
}

func TestConnectJetStreamFormat(test *testing.T) {
	server := must.Get(embed.Start(embed.Options{}))
	defer func() { _ = server.Stop() }()
	nc := must.Get(nats.Connect("", nats.InProcessServer(server.InProcess())))
	defer nc.Close()
	js, ctx, dir := must.Get(natsjs.New(nc)), test.Context(), test.TempDir()
	must.Get(js.CreateStream(ctx, natsjs.StreamConfig{Name: "ORDERS"}))
	copied := must.Get(js.CreateStream(ctx, natsjs.StreamConfig{Name: "COPY", Subjects: []string{"copy"}}))
	must.Get(js.Publish(ctx, "ORDERS", []byte(`{"cents":"many"}`)))
	must.Get(js.Publish(ctx, "ORDERS", []byte(`{"cents":5}`)))

	type Order struct{ Cents int }
	t, rejected := stream.New("copy"), filepath.Join(dir, "rejected")
	orders := stream.From(t, "orders", jetstream.Read(jetstream.Messages(nc, "ORDERS").Ends(), format.JSON[Order]()))
	stream.To(orders, "out", jetstream.Write(jetstream.SinkConfig{Conn: nc, Stream: "COPY", Subject: "copy"}, format.JSON[Order]()))
	stream.To(stream.DeadLetters[[]byte](orders), "bad", files.Sink[stream.Dead[[]byte]](rejected, files.JSON()))
	must.Get(askback.Run(ctx, t))

	got, dead := must.Get(copied.GetMsg(ctx, 1)).Data, read(test, glob(test, dir, "rejected*")[0])
	if string(got) != `{"Cents":5}` || !strings.Contains(dead, "stream ORDERS, message 1") {
		test.Errorf("copied %s, rejected %s", got, dead)
	}
}
