// Package workerchan is the transport of a worker, which runs some of a topology's tasks: messages between these stay in memory, and
// all others travel over the network.
//
//	t := workerchan.New(workerchan.Config{Memory: localchan.New(network.MaxPayload()), Network: network})
//
// # The rules
//
//   - M1: a task of this process gets every message of this process from memory, and none from the network. So the messages from one
//     endpoint to another never change their way, and keep their order.
//   - M2: signals are published on the network in any case. So every incarnation of their receiver gets
//     them, wherever it is.
//   - M3: a frame for a task of this process is published too, if that task has a rival: a signal of its alias has come over the network, from an
//     incarnation that is not older than the one here. So an incarnation that was taken for dead never hides its successor.
//   - M4: it is also published while Config.Mirror says so, for a tap.
//
// Frames that a rival misses before its first signal has arrived are lost messages to it, which it asks for.
//
// The package has no goroutine and no clock, so the simulator runs it as it is.
package workerchan
