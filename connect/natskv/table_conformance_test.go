package natskv_test

import (
	"strconv"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/natskv"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// Each record is the value of a key of its own. A bad value is no dead letter: see TestBadValueHoldsResults.
func TestTableConformance(t *testing.T) {
	suite.System(t)
	connecttest.Source[string]{
		New: newTableOutside,
		Open: func(t *testing.T, url string) stream.Source[string] {
			return natskv.NewRows(natskv.Bucket{Conn: dial(t, url), Name: "in"}, format.JSON[string]())
		},
		Text: func(record string) string { return record },
		Live: true,
		Skip: map[string]string{"tasks": "one task reads a bucket"},
	}.Test(t)
}

func newTableOutside(t *testing.T) connecttest.Outside {
	s := newSite(t, jetstream.KeyValueConfig{})
	return connecttest.Outside{
		Address: s.server.ClientURL(),
		Append: func(_ int, records []string) {
			var stored []jetstream.PubAckFuture
			for _, record := range records {
				stored = append(stored, must.Get(s.js.PublishAsync("$KV.in."+record, []byte(strconv.Quote(record)))))
			}
			for _, answer := range stored {
				select {
				case <-answer.Ok():
				case err := <-answer.Err():
					t.Fatal(err)
				}
			}
		},
		Down:     s.down,
		Up:       s.up,
		BadLogin: func() (address, secret string) { return badLogin(t) },
		Damage:   map[string]func(){"removed": func() { must.Do(t, s.js.DeleteKeyValue(s.ctx, "in")) }},
	}
}
