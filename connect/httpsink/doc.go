// Package httpsink is a sink that sends values to an HTTP endpoint, one in each request or in
// batches. Each value has an idempotency key that a failure does not change, so a receiver that
// drops repeated keys gets it exactly once. The manual is docs/connect/http.md.
//
//	config := httpsink.Config{URL: "https://api.example.com/orders", Token: token}
//	stream.To(orders, "out", httpsink.Sink(config, format.JSON[Order]()).Key(customer))
//
// # How values are sent
//
// A task sends in rounds. A round takes the values of the frame at hand, and of those that wait
// behind it (gather.Remote), and deals them by key to InFlight lanes. Each lane is a goroutine with
// one request at a time. The round ends when all lanes have; no snapshot is taken within it.
//
//	accepted   the lane goes on
//	rejected   a batch is halved; at a single value the lane ends, so that nothing overtakes it
//	any other  the lane reports an outage, and repeats the request without end
//
// A lane in an outage ends too if an earlier value is rejected. While a round lasts, the task sends its
// dead letters on. So no policy waits for the outage of a later value.
//
// The task remembers the outcome of each value until its turn comes. A rejected one then fails as
// if Write had returned the error. Package sink makes the keys: see sink.Idempotent.
package httpsink
