package natscluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

// Streams that exist are refused if they would lose records or programs, until they are corrected.
func TestSetupChecksStreams(t *testing.T) {
	nc := serveOne(t)
	js, err := jetstream.New(nc)
	must.Do(t, err)
	type config = jetstream.StreamConfig
	bucket, programs := "KV_"+prefix.Bucket(), "OBJ_"+prefix.Artefacts()
	for _, c := range []struct {
		stream, want string // "": it is the operator's choice
		edit         func(*config)
	}{
		{bucket, "max_age", func(c *config) { c.MaxAge = time.Hour }},
		{bucket, "discards old", func(c *config) { c.Discard = jetstream.DiscardOld }},
		{bucket, "discard_new_per_subject", func(c *config) { c.DiscardNewPerSubject = true }},
		{bucket, "allow_direct", func(c *config) { c.AllowDirect = false }},
		{bucket, "subject_delete_marker_ttl", func(c *config) { c.SubjectDeleteMarkerTTL = 0 }},
		{bucket, "", func(c *config) { c.MaxMsgsPerSubject, c.MaxBytes = 5, c.MaxBytes/2 }},
		{programs, "max_age", func(c *config) { c.MaxAge = time.Hour }},
		{programs, "max_msgs_per_subject", func(c *config) { c.MaxMsgsPerSubject = 1 }},
		{programs, "allow_rollup_hdrs", func(c *config) { c.AllowRollup = false }},
		{programs, "interest", func(c *config) { c.Retention = jetstream.InterestPolicy }},
		{prefix.Events(), "subjects", func(c *config) { c.Subjects = []string{"other"} }},
		{prefix.Events(), "", func(c *config) { c.MaxAge = time.Hour }},
	} {
		s, err := js.Stream(limit(t), c.stream)
		must.Do(t, err)
		edited := s.CachedInfo().Config
		c.edit(&edited)
		_, err = js.UpdateStream(limit(t), edited)
		must.Do(t, err)
		var bad *natscheck.ConfigError
		if err = Setup(limit(t), nc, prefix, 0); c.want == "" && err != nil ||
			c.want != "" && (!errors.As(err, &bad) || bad.Stream != c.stream || !strings.Contains(bad.What, c.want)) {
			t.Errorf("%s, want %q: %v", c.stream, c.want, err)
		}
		_, err = js.UpdateStream(limit(t), s.CachedInfo().Config)
		must.Do(t, err)
		must.Do(t, Setup(limit(t), nc, prefix, 0))
	}
}

// A cluster reaches the JetStream of a hub through a leaf node that has it as its default domain.
func TestBehindLeafNode(t *testing.T) {
	_, leaf := natstest.HubAndLeaf(t, false, `default_js_domain: {"$G": hub}`)
	nc, err := nats.Connect(leaf, nats.Timeout(time.Minute))
	must.Do(t, err)
	t.Cleanup(nc.Close)
	must.Do(t, Setup(limit(t), nc, prefix, 0))
	put(t, lead(t, nc, "nimbus", time.Minute), record("words", 1))
	if records, err := OpenReader(nc, prefix).Records(limit(t)); err != nil || len(records) != 1 {
		t.Errorf("%d records: %v", len(records), err)
	}
}

func TestNoSecretOfAnAddressIsShown(t *testing.T) {
	for _, servers := range []string{"nats://s3cret@127.0.0.1:1", "nats://me:s3cret%@127.0.0.1:1", "me:s3cret@127.0.0.1:1", "nats://me:s3cret,x@127.0.0.1:1"} {
		c := Connection{Servers: servers}
		if _, err := c.Options(&User{}); !errors.Is(err, ErrAddress) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", servers, err)
		}
	}
}
