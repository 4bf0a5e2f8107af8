package manual_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestReadAndFollow(test *testing.T) {
	type Order struct{ ID int }
	type Event = Order
	test.Chdir(test.TempDir())
	must.Do(test, os.Mkdir("orders", 0o777))
	must.Do(test, os.Mkdir("logs", 0o777))
	must.Do(test, os.WriteFile("orders/a.jsonl", []byte(`{"id":1}`), 0o666))
	must.Do(test, os.WriteFile("logs/a.log", []byte(`{"id":2}`+"\n"), 0o666))

	t := stream.New("records")
	orders := stream.From(t, "orders", files.Read(format.JSON[Order](), "orders/*.jsonl"))
	events := stream.From(t, "events", files.Follow(format.JSON[Event](), "logs/*.log"))

	ctx, stop := context.WithTimeout(test.Context(), time.Minute)
	defer stop()
	sum := 0
	ids := stream.Map(stream.Merge(orders, events).Global(), "sum", func(o Order) int {
		if sum += o.ID; sum == 3 {
			stop()
		}
		return o.ID
	})
	stream.To(ids, "out", files.Sink[int]("out"))
	if _, err := askback.Run(ctx, t); sum != 3 {
		test.Errorf("the ids sum to %d, want 3: %v", sum, err)
	}
}
