package natsstore_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestSpareBesideALargeStreamOfACluster(t *testing.T) {
	t.Parallel()
	const large = 12 << 20
	nc := connect(t, natstest.ServeThreeOf(t, 36<<20).URLs(0))
	js, ctx := must.Get(jetstream.New(nc)), t.Context()
	until := func(what string, holds func() bool) {
		if !suite.Eventually(20*time.Millisecond, holds) {
			t.Fatal("waited in vain until", what)
		}
	}
	for _, name := range []string{"LARGE", natslog.StreamName("askback", "words")} {
		until("a stream is made", func() bool {
			brief, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			s, err := js.CreateStream(brief, jetstream.StreamConfig{Name: name, Replicas: 3})
			return err == nil && s.CachedInfo().Cluster.Leader != ""
		})
	}
	for i := range 24 {
		until("a message is stored", func() bool {
			_, err := js.Publish(ctx, "LARGE", make([]byte, large/24), jetstream.WithMsgID(strconv.Itoa(i)))
			return err == nil
		})
	}
	until("the account counts replicas", func() bool {
		account, err := js.AccountInfo(ctx)
		return err == nil && account.Store >= 2*large
	})
	_, _, err := natsstore.CreateSpare(ctx, nc, words, natsstore.Need{Log: "words"}, natsstore.Options{Replicas: 3})
	must.Do(t, err)
}
