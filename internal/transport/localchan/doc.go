// Package localchan is the transport between tasks of one process: a message is copied once, and is in the target's inbox when
// Send returns.
//
//	t := localchan.New(1 << 20)
//	source, _ := t.Join(split0, onSplit)
//	target, _ := t.Join(count3, onCount)
//	source.Send(channel.Data, count3, frame) // has called onCount
//
// # Caveats
//
// Deliver functions run on the sender's goroutine. They may call Send; but two tasks that answer each other from within
// deliver wait for each other for ever.
//
// Nobody else sees the messages. A run whose messages shall be seen on subjects of a NATS server uses package natschan.
package localchan
