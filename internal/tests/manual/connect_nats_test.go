package manual_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/natskv"
	"github.com/askback/askback/connect/natssink"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// natsPage declares the programs of docs/connect/nats.md.
func natsPage(t *stream.Topology, nc *nats.Conn) {
	type Reading struct {
		Sensor  string
		Celsius float64
	}
	readings := stream.From(t, "readings", journal.Subscribe(nc, "sensors.>", format.JSON[Reading]()))
	hot := stream.Filter(readings, "hot", func(r Reading) bool { return r.Celsius > 90 })
	alerts := natssink.Sink(nc, format.JSON[Reading](), "").Subject(func(r Reading) string { return "alerts." + r.Sensor })
	stream.To(hot, "alerts", alerts)

	type Item struct{ Count int }
	stock := natskv.Table(t, "stock", natskv.Bucket{Conn: nc, Name: "stock"}, format.JSON[Item]())
	scarce := table.Filter(stock, "scarce", func(r natskv.Row[Item]) bool { return r.Value.Count < 10 })
	orders := natskv.Bucket{Conn: nc, Name: "reorder"}
	table.To(scarce, "out", natskv.Mirror(orders, format.JSON[natskv.Row[Item]](), natskv.KeyOf))
}

func TestConnectNATS(t *testing.T) {
	everything := &server.User{Username: "admin", Password: "p"}
	listed := &server.User{Username: "job", Password: "p", Permissions: &server.Permissions{
		Subscribe: &server.SubjectPermission{Allow: []string{"_INBOX.>", "sensors.>"}},
		Publish: &server.SubjectPermission{Allow: []string{
			"alerts.*", "$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*", "$JS.API.DIRECT.GET.*", "$KV.reorder.>",
		}},
	}}
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true,
		StoreDir: t.TempDir(), Users: []*server.User{everything, listed}})
	natstest.Ready(t, s)
	dial := func(user string) *nats.Conn {
		nc := must.Get(nats.Connect(s.ClientURL(), nats.UserInfo(user, "p"), nats.Timeout(time.Minute)))
		t.Cleanup(nc.Close)
		return nc
	}
	nc, ctx := dial("admin"), t.Context()
	js := must.Get(natsjs.New(nc, natsjs.WithDefaultTimeout(time.Minute)))
	stock := must.Get(js.CreateKeyValue(ctx, natsjs.KeyValueConfig{Bucket: "stock"}))
	reorder := must.Get(js.CreateKeyValue(ctx, natsjs.KeyValueConfig{Bucket: "reorder"}))
	must.Get(stock.PutString(ctx, "nails", `{"Count":3}`))
	alerts := must.Get(nc.SubscribeSync("alerts.oven"))

	top := stream.New("page")
	natsPage(top, dial("job"))
	defer routine.Start(ctx, func(ctx context.Context) {
		if _, err := askback.Run(ctx, top); ctx.Err() == nil {
			t.Error(err)
		}
	})()
	arrived := suite.Eventually(20*time.Millisecond, func() bool {
		must.Do(t, nc.Publish("sensors.kitchen", []byte(`{"Sensor":"oven","Celsius":200}`)))
		alerted, _, _ := alerts.Pending()
		_, err := reorder.Get(ctx, "nails")
		return t.Failed() || alerted > 0 && err == nil
	})
	if !arrived {
		t.Error("the alert or the scarce item has not arrived")
	}
}
