package channel_test

import (
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// show prints one message between two tasks. With a NATS client, subscribe to
// "askback.wordcount.*.*.*.*.*" and call show(m.Subject, m.Data).
func show(subject string, data []byte) error {
	// A subject ends with the sender and the receiver: "….split.1.count.3".
	parts := strings.Split(subject, ".")
	parts = parts[len(parts)-4:]
	from, to := parts[0]+"."+parts[1], parts[2]+"."+parts[3]

	if channel.IsSignal(data) {
		s, err := channel.DecodeSignal(data)
		if err != nil {
			return err
		}
		fmt.Printf("%s to %s: %v %v\n", from, to, s.Kind, s.Ranges)
		return nil
	}
	f, err := channel.Decode(data)
	if err != nil {
		return err
	}
	var c tuple.Cursor
	c.Reset(f.Payload(), tuple.Origin{First: f.First})
	for {
		item, err := c.Next()
		if err != nil || item == tuple.None {
			return err
		}
		if item == tuple.Data { // watermarks and the end mark have sequence numbers too
			fmt.Printf("%s to %s: #%d %v\n", from, to, c.Seq(), c.Tuple().Any(0))
		}
	}
}

// A frame with two words and a watermark goes from split.1 to count.3, which asks for later ones.
func Example() {
	frame, _ := hex.DecodeString("4146010007000000edfe000000000000030000000300000001000000" +
		"0000000000000000000000000000000077ebfb1415000000f58e3c61" + // the header
		"91a361736bc102000000000000000991a46261636b") // the items
	ask := channel.Signal{Kind: channel.Ask, Ranges: msgid.Ranges{{First: 4, Last: 9}}}

	if err := show("askback.wordcount.data.split.1.count.3", frame); err != nil {
		fmt.Println(err)
	}
	if err := show("askback.wordcount.ctl.count.3.split.1", ask.AppendBinary(nil)); err != nil {
		fmt.Println(err)
	}
	// Output:
	// split.1 to count.3: #1 ask
	// split.1 to count.3: #3 back
	// count.3 to split.1: ASK 4-9
}
