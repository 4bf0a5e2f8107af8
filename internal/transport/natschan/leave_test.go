package natschan

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// The client library may hand over one more message after Unsubscribe, and may be handing one over just then. Leave waits for the
// latter, and drops the former.
func TestStoppedInlet(t *testing.T) {
	begun, release := make(chan bool, 2), make(chan bool)
	delivered := 0 // guarded by the inlet: stop waits
	in := &inlet{t: &Transport{}, prefix: "askback.wc.", to: "count.3", senders: map[string]msgid.Alias{}, deliver: func(channel.Message) {
		begun <- true
		<-release
		delivered++
	}}
	m := &nats.Msg{Subject: "askback.wc." + channel.Data.String() + ".split.1.count.3"}
	go in.take(m)
	<-begun
	time.AfterFunc(20*time.Millisecond, func() { close(release) })
	in.stop()
	if delivered != 1 {
		t.Error("it was stopped while it delivered")
	}
	if in.take(m); delivered != 1 {
		t.Error("it has delivered after it was stopped")
	}
}
