package natskv_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
)

func TestTableFollowsBucket(t *testing.T) {
	t.Parallel()
	for name, direct := range map[string]bool{"direct": true, "leader": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, jetstream.KeyValueConfig{History: 3})
			in := must.Get(s.js.Stream(s.ctx, "KV_in"))
			config := in.CachedInfo().Config
			config.AllowDirect = direct
			must.Get(s.js.UpdateStream(s.ctx, config))
			s.put(s.in, "k.a:bad", "k.a:1", "k.b:2", "k.c:3", "k.d:4", "k.gone:5", "other:bad", "k.x.y:bad")
			must.Do(t, s.in.Delete(s.ctx, "k.gone"))
			s.start(copying{filters: []string{"k.*"}, domain: domain})
			s.expect("k.a:1", "k.b:2", "k.c:3", "k.d:4")

			s.put(s.in, "k.a:6")
			must.Do(t, s.in.Delete(s.ctx, "k.b"))
			must.Do(t, s.in.Purge(s.ctx, "k.c"))
			s.expect("k.a:6", "k.d:4")
			must.Do(t, in.Purge(s.ctx, jetstream.WithPurgeSubject("$KV.in.k.a"))) // it leaves no marker
			s.expect("k.d:4")
			must.Do(t, in.Purge(s.ctx))
			s.expect()
		})
	}
}

func TestTableLosesExpiredKeys(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]jetstream.KeyValueConfig{
		"silent": {}, "markers": {LimitMarkerTTL: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, config)
			s.put(s.in, "a:1")
			s.start(copying{})
			s.expect("a:1")
			config.Bucket, config.TTL = "in", time.Second
			must.Get(s.js.UpdateKeyValue(s.ctx, config))
			s.expect()
		})
	}
}

// The server leaves no marker if the key has an earlier revision, here that of a delete.
func TestTableLosesKeyWithOwnTTL(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{History: 3, LimitMarkerTTL: time.Second})
	s.put(s.in, "stays:1", "a:1")
	s.start(copying{})
	s.expect("stays:1", "a:1")
	must.Do(t, s.in.Delete(s.ctx, "a"))
	must.Get(s.in.Create(s.ctx, "a", []byte("2"), jetstream.KeyTTL(2*time.Second)))
	s.put(s.in, "later:3")
	s.expect("stays:1", "later:3")
}

func TestTableCatchesUpAfterStop(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1", "b:2", "c:3")
	s.start(copying{})
	s.expect("a:1", "b:2", "c:3")
	untouched := must.Get(s.out.Get(s.ctx, "c")).Revision()
	s.stop()
	s.put(s.in, "a:4", "a:5", "d:6")
	must.Do(t, s.in.Delete(s.ctx, "b"))
	must.Do(t, s.in.PurgeDeletes(s.ctx, jetstream.DeleteMarkersOlderThan(-1)))
	s.start(copying{})
	s.expect("a:5", "c:3", "d:6")
	if now := must.Get(s.out.Get(s.ctx, "c")).Revision(); now != untouched {
		t.Errorf("a row that has not changed went from revision %d to %d", untouched, now)
	}
}

func TestTableFollowsRecreatedBucket(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1")
	s.start(copying{})
	s.expect("a:1")
	s.recreate("in")
	var pairs []string
	for i := range 2000 { // several reads
		pairs = append(pairs, fmt.Sprintf("k%d:%d", i, i))
	}
	s.put(s.in, pairs...)
	s.expect(pairs...)

	must.Do(t, s.js.DeleteKeyValue(s.ctx, "in"))
	s.awaitText("bucket in: it does not exist")
	s.expect(pairs...)
}

func TestBadValueHoldsResults(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1")
	s.start(copying{})
	s.expect("a:1")
	s.put(s.in, "a:one", "b:2")
	s.awaitText("revision 2 gives no valid row")
	s.expect("a:1")
	s.put(s.in, "a:3")
	s.expect("a:3", "b:2")
}
