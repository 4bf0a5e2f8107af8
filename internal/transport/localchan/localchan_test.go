package localchan_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/internal/transport/channeltest"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/msgid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestConformance(t *testing.T) {
	channeltest.Run(t, func(*testing.T) channeltest.Network {
		return channeltest.Within(func() channel.Transport { return localchan.New(1 << 20) })
	})
}

// A message has been delivered when Send returns.
func TestDeliveredAtOnce(t *testing.T) {
	network := localchan.New(100)
	defer network.Close()
	split, count := msgid.Alias{Operator: "split"}, msgid.Alias{Operator: "count"}
	var got string
	if _, err := network.Join(count, func(m channel.Message) { got = string(m.Payload) }); err != nil {
		t.Fatal(err)
	}
	from, err := network.Join(split, func(channel.Message) {})
	if err != nil {
		t.Fatal(err)
	}
	if err := from.Send(channel.Data, count, []byte("a word")); err != nil || got != "a word" {
		t.Errorf("received %q, %v", got, err)
	}
	want := transport.Traffic{Sent: 1, SentBytes: 6, Received: 1, ReceivedBytes: 6}
	if all := network.Traffic(); all[channel.Data] != want || all[channel.Control] != (transport.Traffic{}) {
		t.Errorf("traffic %v", all)
	}
}

// Sending costs one allocation: the receiver's copy.
func BenchmarkSend(b *testing.B) {
	network := localchan.New(1 << 20)
	defer network.Close()
	split, count := msgid.Alias{Operator: "split"}, msgid.Alias{Operator: "count"}
	if _, err := network.Join(count, func(channel.Message) {}); err != nil {
		b.Fatal(err)
	}
	from, err := network.Join(split, func(channel.Message) {})
	if err != nil {
		b.Fatal(err)
	}
	for _, size := range []int{64, 16 << 10} {
		b.Run(map[int]string{64: "signal", 16 << 10: "frame"}[size], func(b *testing.B) {
			payload := make([]byte, size)
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				if err := from.Send(channel.Data, count, payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
