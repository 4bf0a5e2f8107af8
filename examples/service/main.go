// Service is an HTTP service that runs a job in its own process, and answers from the job's state.
// docs/guides/service.md walks through it.
//
//	touch orders.jsonl; go run ./examples/service
//	echo '{"customer":"ann","shop":"north","cents":1250}' >>orders.jsonl
//	curl localhost:8080/customers/ann
//	curl localhost:8080/shops/north/hours
//
// It also serves /customers, /readyz, /metrics and the web UI, whose URL it logs. Kill it as you like: no answer
// goes back, and no order counts twice.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

// An Order is one line of the input.
type Order struct {
	Customer string `json:"customer"`
	Shop     string `json:"shop"`
	Cents    int64  `json:"cents"`
}

// A Total is what a customer has ordered.
type Total struct {
	Orders int64 `json:"orders"`
	Cents  int64 `json:"cents"`
}

func build(input string) *stream.Topology {
	t := stream.New("orders")
	orders := stream.From(t, "in", files.Follow(format.JSON[Order](), input))
	byCustomer := stream.KeyBy(orders, func(o Order) string { return o.Customer })
	stream.Aggregate(byCustomer, "totals", func(sum *Total, o Order) {
		sum.Orders++
		sum.Cents += o.Cents
	}).Parallel(2)
	byShop := stream.KeyBy(orders.ByProcessingTime(), func(o Order) string { return o.Shop })
	hours := stream.Window(byShop, stream.Hopping(time.Hour, 15*time.Minute))
	stream.AggregateWindow(hours, "hours", stream.Sum(func(o Order) int64 { return o.Cents }))
	return t
}

// serve runs the job and the server until ctx ends, or one of them fails.
func serve(ctx context.Context, listener net.Listener, input, dir string, logger *slog.Logger) error {
	var job askback.Job
	var health askback.Health
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	server := &http.Server{Handler: routes(&job, &health), ReadHeaderTimeout: 10 * time.Second}
	logger.Info("the web UI is served", "url", "http://"+listener.Addr().String()+"/debug/orders/"+health.PageKey()+"/")
	served := make(chan error, 1)
	go func() {
		served <- server.Serve(listener)
		stop()
	}()
	_, err := askback.Run(ctx, build(input),
		askback.WithDir(dir),
		askback.WithDrain(ctx.Done(), 20*time.Second),
		askback.WithLogger(logger),
		askback.WithJob(&job),
		askback.WithHealth(&health))

	closed := server.Close()
	if failed := <-served; !errors.Is(failed, http.ErrServerClosed) {
		closed = failed
	}
	return errors.Join(err, closed)
}

func main() {
	address := flag.String("http", "127.0.0.1:8080", "`address` to serve at")
	input := flag.String("in", "orders.jsonl", "`file` of orders, one JSON object a line")
	dir := flag.String("dir", "store", "`directory` of the job's state")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := net.Listen("tcp", *address)
	if err == nil {
		err = serve(ctx, listener, *input, *dir, slog.Default())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "service:", err)
		os.Exit(1)
	}
}
