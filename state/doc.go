// Package state keeps the state of a task by key, and snapshots it without stopping the task.
//
// The nouns:
//
//   - A Store is the keyed state of one task. The task makes it, snapshots it and restores it; a bolt or spout
//     finds it in its context.
//   - A Map is one part of it, under a name of its own, with keys and values of Go types.
//   - A snapshot is the state at one moment, as bytes: full, or an increment that holds what has changed since
//     the snapshot before. A full snapshot and the increments that follow it are a chain.
//
// A bolt opens its maps in Prepare and keeps them:
//
//	type Count struct{ n *state.Map[string, int64] }
//
//	func (c *Count) Prepare(ctx bolt.Context) (err error) {
//		c.n, err = state.Open[string, int64](ctx, "counts")
//		return err
//	}
//
//	func (c *Count) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
//		*c.n.At(t.Bytes(0))++ // found by bytes, without allocating
//		return nil
//	}
//
// It needs to do nothing else: the state survives the task. A restored task opens all maps that its snapshot holds, in Prepare,
// or it fails: no state is dropped because a map was renamed.
//
// A rescale moves each entry to the task that gets the tuples which made it; see docs/lifecycle.md.
//
// A store is in memory, unless its operator declares OnDisk: see package state/disk. Maps behave the same in both.
//
// # Order
//
// Entries are kept, and yielded by All, in the order in which they were inserted; a key that is deleted and
// inserted again goes to the end. A restore keeps that order too, so a bolt may emit as it ranges over a map:
// a replay emits the same.
//
// # What the owner of a map must heed
//
//   - A pointer from At or Entry, and the slices, maps and pointers in a value from Get or All, lead to the entry
//     itself. A change through them is saved. They are valid until the key is deleted or the bolt's method returns, so
//     keep none of them in a field. On disk their entries stay in memory for that long. Only a loop over All lets go of
//     what its earlier iterations have got, once that is 32 MiB more than the cache holds.
//   - If a call fails under an error policy, its changes are undone. For that each value that it uses is copied first.
//   - A value is stored whole when it changes. Many small entries are better than few large ones.
//   - A value is stored with the names of its fields, so its type may gain fields, and have them in another order: an
//     old value has zero in a field that was not there. The width of integers may change, but int, uint and
//     uint8 do not become each other. A field that is renamed keeps its values by the tag `askback:"OldName"`.
//     A type with MarshalBinary or a registered codec looks after its versions itself.
//   - A stored field that the type lacks, has as another kind, or is too narrow for, is an error (ErrKind) that
//     names it. Keep the field as it was. Or keep opening the map with its old types, even when it is empty, open a
//     second one under a new name, and move the entries. docs/lifecycle.md lists the changes.
//
// # Types of values
//
// A value comes back from a snapshot as it was. Every type that travels between the steps of package stream can be stored,
// by the same codec: times keep their zones, nil differs from empty, and a struct that embeds a time keeps its other
// fields. docs/guides/state.md lists the types. State takes some more:
//
//   - fields that are not exported, in a value that has only numbers, texts, truth values, and arrays, slices and structs of these;
//   - embedded pointers, pointers to pointers, and values of any depth and size;
//   - types with the methods of github.com/vmihailenco/msgpack. Its tags name fields, and `msgpack:"-"` leaves one out
//     if it also has the tag `askback:"transient"`.
//
// A field with the tag `askback:"-"` is stored if it can be. Open refuses a Go map whose keys are told apart by
// pointers.
// A Map does not copy what a value refers to: copy the bytes of a tuple before you store them.
//
// # What the owner of a store must do
//
// Between tuples, on the task's goroutine:
//
//	s.Begin(s.WantFull())  // freezes the state: no more than a look at each 4096 entries
//	for {                  // spread over time, between tuples
//		done, err := s.Step(1000)
//		…
//	}
//	data := s.Take()       // store it
//
// A change to an entry that is frozen and not yet encoded encodes the old value first, so the snapshot is that of the moment
// of Begin. Begin also means that the snapshot taken before is stored. If it is not, call Abort first. To
// restore, Apply the last full snapshot and its increments, in order, before or after the maps are opened, and
// before anything is changed.
//
// A task does so while its state is small. Larger state it writes as a changelog, in files.
//
// # Caveats
//
// Memory for deleted entries is given back page by page (4096 entries), when little is left of a page and its
// neighbour; the index, some 15 bytes a key, stays as large as it has been until a restore.
package state
