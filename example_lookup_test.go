package askback_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
)

// Each order gets the price that a service knows. docs/lookup.md explains it.
func Example_lookup() {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, len(r.URL.Path), " EUR")
	}))
	defer service.Close()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}} // as many as calls in flight

	type Order struct{ Item, Price string }
	price := func(ctx context.Context, o Order) (Order, error) {
		request, err := http.NewRequestWithContext(ctx, "GET", service.URL+"/"+o.Item, nil)
		if err != nil {
			return o, err
		}
		response, err := client.Do(request)
		if err != nil {
			return o, bolt.Outage(err) // no connection, or the timeout: not the order's fault
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		switch {
		case err != nil:
			return o, bolt.Outage(err)
		case response.StatusCode != http.StatusOK:
			return o, fmt.Errorf("price of %s: %s", o.Item, response.Status)
		}
		o.Price = string(body)
		return o, nil
	}

	t := stream.New("prices")
	orders := stream.From(t, "orders", stream.Slice(Order{Item: "tea"}, Order{Item: "coffee"}, Order{Item: "milk"}))
	priced := stream.Lookup(orders, "price", price,
		stream.InFlight(32), stream.Timeout(2*time.Second), stream.Backoff(3, 50*time.Millisecond, time.Second))
	stream.Update(priced, "print", func(o *Order) { fmt.Println(o.Item, o.Price) })
	if _, err := askback.Run(context.Background(), t); err != nil {
		log.Fatal(err)
	}
	// Output:
	// tea 4 EUR
	// coffee 7 EUR
	// milk 5 EUR
}
