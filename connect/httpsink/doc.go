// Package httpsink is a sink that sends values to an HTTP endpoint, one in each request or in
// batches. Each value has an idempotency key that a failure does not change, so a receiver that
// drops repeated keys gets it exactly once. The manual is docs/connect/http.md.
//
//	config := httpsink.Config{URL: "https://api.example.com/orders", Token: token}
//	stream.To(orders, "out", httpsink.Sink(config, format.JSON[Order]()).Key(customer))
//
// # How values are sent
//
// A task sends in rounds. A round takes the value at hand, and those that wait behind it
// (gather.Remote), and deals them by key to InFlight lanes. Each lane is a goroutine with one request
// at a time. The round ends when all lanes have; no snapshot is taken within it. Meanwhile the
// task encodes the values of the next round, into the stage.
//
// A request is two functions. One makes a body of values: Config.Body, or the sink's own for
// Config.Batch. The other finds a status for each value in the answer: Config.Outcomes, or else all
// values share that of the answer.
//
//	accepted   the lane goes on
//	rejected   the value is to fail. If the values share the status, the batch is halved first
//	any other  the value is sent again, without end. If all are, the lane reports an outage
//
// A lane passes a rejected value only if the task will give that up without a retry. Otherwise it
// ends there, so that nothing overtakes the value. A lane in an outage ends too if an earlier value is
// rejected. While a round lasts, the task sends its dead letters on. So no policy waits for the outage
// of a later value.
//
// The ledger keeps the outcome of each value until its turn comes. A rejected one then fails as if
// Write had returned the error. Package sink makes the keys: see sink.Idempotent. It logs a digest
// of each before the round, and fails if a replay gives the value another key.
package httpsink
