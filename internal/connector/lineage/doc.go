// Package lineage holds what all sinks share that stay exactly once when a job's state moves to another
// plan (ADR 0066).
//
// The nouns:
//
//   - A sink's lasting name is bolt.Task.Job and the name that its step had first.
//   - A cell is the position that the outside keeps under that name for one index. Of n tasks, task i has
//     the cells i, i+n, i+2n and so on. Those from n on are retired.
//   - A mark is a cell's content as a text, which changes whenever its owner writes.
//   - A run is bolt.Task.Run of a cell's owner. Two starts from one savepoint may agree in all names, and in
//     their incarnations, but not in this.
//
// A task that begins from a savepoint is pending. It compares its cells with the marks of the savepoint,
// and changes nothing. After the probation it takes them over: it puts its run into each one, unless that
// has changed meanwhile. Then neither the earlier job nor a second start finds what it expects.
package lineage
