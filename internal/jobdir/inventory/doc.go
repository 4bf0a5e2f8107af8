// Package inventory finds damage in the directory of a local run, before its NATS server starts.
//
// That server cannot be asked. It cuts a block of messages at the first wrong checksum, and takes a
// stream with unreadable settings for none, so a damaged job would look like a younger or a new one.
// This package therefore reads the server's files itself, and compares them with an inventory: a small
// file with a checksum, which lists only what has been synced.
//
//	keeper := inventory.New(inventory.Options{Accept: decide})
//	server, err := embed.Start(embed.Options{Dir: dir, Inventory: keeper})
//
// # What a store must contain
//
//   - Each message has its checksum. Unreadable bytes are a torn tail, which is cut off, only if they
//     follow all messages that the inventory lists, and a crash can have left them: a message
//     is cut short, or has a sector of zeros.
//   - A stream reaches the last sequence number that was synced. A journal also reaches its receipt.
//   - A savepoint has each message from the first on, and a journal has no hole.
//   - A task log has, of each task and each block, the last entry that a restore needs. Purges remove
//     blocks too, but none passes the task's newest full snapshot: see checkpoint.Floor.
//   - A stream's settings match their checksum. The inventory has a copy, which replaces damaged ones.
//
// Each of these stays true whatever a healthy server does later. So an inventory may be out of date,
// as after a kill or a run of an earlier release, or be missing; it then only proves less.
//
// # After damage
//
// Nothing is written until Options.Accept agrees. Then the damaged files are kept in the folder
// "damaged", and the server gets what can be read of them. A savepoint is taken out whole. A log gets a
// mark, natslog.Life.Damage, so that no task is ever restored from it. A journal gets a mark in the place
// of each lost message, at which its reader fails.
//
// The package has no goroutine. The server calls Update at intervals.
package inventory
