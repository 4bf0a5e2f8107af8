// Package bundlechan sends the frames and signals between two workers together, so that the number
// of messages grows with the pairs of workers, and not with the channels (docs/design/channels.md).
//
// A placement lists the tasks of each worker. A worker's first task lends its alias to the worker's
// gate. A bundle is a message from gate to gate:
//
//	checksum of the placement (8 bytes), then for each message: source, target, length (uvarints), payload
//
// Source and target are positions in the placement.
//
// # The rules
//
//   - B1: messages are bundled only for a worker from which a bundle with the same placement has come
//     within the last second. All others travel alone. So a wrong placement, or none, costs only speed.
//   - B2: workers that exchange messages send each other a bundle four times a second, if need be an
//     empty one. Idle workers send none.
//   - B3: a bundle leaves when it is full, or a millisecond after the one before.
//   - B4: a gate speaks only for the tasks of its worker.
//   - B5: messages for the worker's own tasks are meant for their rivals (see package workerchan). They
//     go to the own gate while B1 holds for any worker.
//   - B6: nothing is bundled for a second after a sign that the placement is wrong: a bundle with
//     another checksum, or a single message from a rival.
//   - B7: replays, and what Config.Alone selects, travel alone.
//
// When a channel changes its way, messages may overtake each other. When a gate's task moves, some
// may be lost. Use the package only under a strategy that mends both.
//
// So a recovery may count more tuples as missed than as replayed: a frame that was overtaken comes
// by itself, and one that was lost during the recovery may be replayed after its end.
//
// The simulator runs the package as it is, with a Clock of its own.
package bundlechan
