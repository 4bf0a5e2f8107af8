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
	price := func(ctx context.Context, item string) (string, error) {
		request, err := http.NewRequestWithContext(ctx, "GET", service.URL+"/"+item, nil)
		if err != nil {
			return "", err
		}
		response, err := client.Do(request)
		if err != nil {
			return "", bolt.Outage(err) // no connection, or the timeout: not the order's fault
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		switch {
		case err != nil:
			return "", bolt.Outage(err)
		case response.StatusCode != http.StatusOK:
			return "", fmt.Errorf("price of %s: %s", item, response.Status)
		}
		return string(body), nil
	}

	t := stream.New("prices")
	orders := stream.From(t, "orders", stream.Slice(Order{Item: "tea"}, Order{Item: "coffee"}, Order{Item: "milk"}))
	priced := stream.LookupBy(orders, "price", func(o Order) string { return o.Item }, price,
		func(o Order, price string) Order { o.Price = price; return o },
		stream.InFlight(32), stream.Timeout(2*time.Second), stream.Backoff(3, 50*time.Millisecond, time.Second), stream.Cache(1000, time.Minute))
	stream.Update(priced, "print", func(o *Order) { fmt.Println(o.Item, o.Price) })
	if _, err := askback.Run(context.Background(), t); err != nil {
		log.Fatal(err)
	}
	// Output:
	// tea 4 EUR
	// coffee 7 EUR
	// milk 5 EUR
}
