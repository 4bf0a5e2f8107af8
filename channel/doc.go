// Package channel defines how tuples and signals travel between tasks. With it a program decodes
// the messages that it sees on NATS: Decode reads a frame, DecodeSignal a signal, and a
// tuple.Cursor the tuples of a frame. A topology needs none of this.
//
// # Nouns
//
//   - A channel leads from one source task to one target task. Its items (tuples,
//     watermarks and other marks of package tuple) are numbered 1, 2, 3 …
//   - A Frame is consecutive items of one channel in one message.
//   - A Signal is a message between the two ends of a channel: hello, high-water mark, ACK, ASK,
//     refusal, idle. Package backtrack explains the protocol.
//   - A Transport carries both from task to task. The runtime brings its own, and takes no other.
//
// # Subjects
//
// A message from task split.1 to task count.3 has one of three subjects, by its Kind:
//
//	<prefix>.<topology>.data.split.1.count.3     frames; MARK and IDLE, in order with them
//	<prefix>.<topology>.ctl.split.1.count.3      other signals
//	<prefix>.<topology>.replay.split.1.count.3   frames that are sent again
//
// The sender comes first, so an ACK or ASK of count.3 ends in count.3.split.1. The prefix is
// "askback" unless it is set. On a cluster, <topology> is the instance: the topology's name, a dash
// and eight characters.
//
// A local run uses these subjects only with askback.WithTransport(askback.NATS). A worker of a
// cluster publishes all signals, but passes frames between its own tasks in memory; "askback tap"
// shows those too. Workers of a topology with more than 16 tasks put most messages into bundles, on
// other subjects; the data of an edge has its own subjects while a tap listens.
//
// A frame above the server's max_payload travels in pieces, which begin with "APiece". They are
// neither frames nor signals; "askback tap" joins them.
//
// # What is promised
//
// The exported names stay, like those of every public package. The bytes carry a version, which a
// later release may raise: decode with the release that the topology was built with, and expect
// ErrVersion otherwise. Which signals a strategy sends, and when, may change in any release.
//
// # The wire
//
// Numbers are little endian. A frame:
//
//	 0  magic "AF"        8  plan          32  birth
//	 2  version          16  incarnation   40  before (CRC-32C)
//	 3  flags            20  count         44  after  (CRC-32C)
//	 4  channel          24  first         48  payload length
//	                                       52  CRC-32C of bytes 0-51
//	56  payload: count items
//
// A signal:
//
//	0  magic "AS"        8  plan          24  seq        56  sum (CRC-32C)
//	2  version          16  incarnation   32  have       60  flags
//	3  kind             20  for           40  consumed   61  ranges (msgid.Ranges)
//	4  channel                            48  wave        …  CRC-32C of all before it
//
// Before and after are the channel's running checksum: CRC-32C over the bytes of all its items since sequence number 1.
// They do not depend on where frames begin and end, so a replay that cuts the stream into other frames continues the same
// checksum, and one number shows whether two histories are the same. After also proves that the payload arrived whole.
//
// # The caller's duties
//
// A decoded frame points into its message, which must not change while the frame is in use. A frame
// may be shared: the runtime publishes and retains the same bytes. Only its owner may call
// WriteHeader.
//
// # Caveats
//
// A transport loses messages: without an error, at any time, any number. It delivers in order from one sender to one
// receiver on Data as long as it loses none. It may deliver a message twice. The recovery machine detects holes,
// duplicates, damage and stale incarnations by the content of frames and signals.
package channel
