// Package transport holds what the senders and the carriers of frames share, and what a program has
// no use for. Frames, signals and the contract of a transport are public, in package channel.
//
//   - A Builder is the open frame of a channel: a task appends tuples to it, and seals it.
//   - A Sheaf is one open frame for many channels, which is dealt out to their builders.
//   - Copy and Recycle take buffers from a pool of the process, and return them.
//   - A Lender passes a message within its process without a copy.
//   - A Meter counts the Traffic of a transport.
//
// The transports lie below this package:
//
//	localchan    within one process
//	natschan     over NATS
//	workerchan   both, as a worker of a cluster needs them
//	bundlechan   the messages between two workers together
//	memchan      in memory and with faults, for tests and the simulator
//	channeltest  the suite that each of them passes
package transport
