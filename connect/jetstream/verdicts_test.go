package jetstream_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// The decoder words each error differently. A replay with other letters would fail the checksums of the sink's channel.
func TestReplayKeepsTheReasonsOfDeadLetters(t *testing.T) {
	const messages, badEvery = 6000, 3
	nc, js := fixture(t, nil)
	out := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "out", Subjects: []string{"out"}}))
	publish(t, js, "s.a", 1, messages)
	var calls atomic.Int64
	numbers := format.Func(func(record []byte) (int, error) {
		n := must.Get(strconv.Atoi(string(record)))
		if n%badEvery == 0 {
			return 0, fmt.Errorf("wording %d", calls.Add(1))
		}
		return n, nil
	}, nil)
	top := stream.New("reasons")
	in := stream.From(top, "in", jetstream.Read(jetstream.Messages(nc, "s").Ends(), numbers))
	reasons := stream.Map(stream.DeadLetters[[]byte](in), "reason", func(d stream.Dead[[]byte]) string { return d.Reason })
	stream.To(reasons, "out", jetstream.Write(jetstream.SinkConfig{Conn: nc, Stream: "out", Subject: "out"}, format.Text()))
	seed := rand.Uint64()
	t.Log("seed", seed)
	report := must.Get(askback.Run(t.Context(), top, faults.Kill(12, seed), askback.WithFrameSize(500)))
	if n := must.Get(out.Info(t.Context())).State.Msgs; n != messages/badEvery || report.Kills == 0 {
		t.Fatalf("%d letters after %d kills, want %d", n, report.Kills, messages/badEvery)
	}
	for seq := uint64(1); seq <= messages/badEvery; seq++ {
		want := fmt.Sprintf("stream s, message %d: wording ", seq*badEvery)
		if got := string(must.Get(out.GetMsg(t.Context(), seq)).Data); !strings.HasPrefix(got, want) {
			t.Fatalf("letter %d is %q, want %q", seq, got, want)
		}
	}
	t.Logf("%d letters were replayed", calls.Load()-messages/badEvery)
}
