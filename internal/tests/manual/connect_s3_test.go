package manual_test

import (
	"context"
	"strings"
	"testing"
	"time"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestConnectS3(test *testing.T) {
	suite.System(test)
	store := s3test.Start(test)
	s3test.Setenv(test, store.URL)
	for _, name := range []string{"shop", "lake"} {
		must.Get(store.Client.CreateBucket(test.Context(), &awss3.CreateBucketInput{Bucket: &name}))
	}
	store.Put(test, "shop", "incoming/a.jsonl", []byte(`{"Shop":"Bonn","At":"2026-03-14T09:00:00Z"}`))
	type Order struct {
		Shop string
		At   time.Time
	}
	t := stream.New("lake")

	orders := stream.From(t, "orders", s3.Watch(s3.Config{}, format.JSON[Order](), "s3://shop/incoming"))
	stream.To(orders, "lake", s3.Write(s3.Config{}, parquet.Format[Order](), "s3://lake/orders",
		s3.FolderByTime("dt=2006-01-02/hour=15", time.UTC, func(o Order) time.Time { return o.At })))

	read := make(chan struct{})
	stream.ForEach(orders, "read", func(context.Context, Order) error { close(read); return nil })
	must.Get(askback.Run(test.Context(), t, askback.WithDir(test.TempDir()), askback.WithDrain(read, 0)))
	if keys := store.Keys(test, "lake", "orders/dt="); len(keys) != 1 || !strings.HasPrefix(keys[0], "orders/dt=2026-03-14/hour=09/part-0000000001-0-") {
		test.Errorf("got %v", keys)
	}
}
