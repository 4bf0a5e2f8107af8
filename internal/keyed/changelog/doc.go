// Package changelog stores large keyed state as immutable files, so that neither a snapshot nor a
// restore holds it in memory, and no snapshot takes longer than its changes do.
//
// The nouns:
//
//   - A Backend has the state: in memory or on disk. Package keyed has both.
//   - A piece is some changes, encoded by the backend. Pieces are numbered; all of them in order
//     are the changelog.
//   - A run is a file of consecutive pieces. The tail is the newest pieces, too few for a file.
//   - A base is a copy of the state, in files. It is written while the task works and snapshots go
//     on, so it is of no single moment. The pieces from its beginning on make it exact.
//   - A checkpoint is such a copy that stays on its host. A restore there begins at the newest one.
//   - A Manifest lists a base, the runs and the tail. It is the keyed part of a snapshot.
//
// How a new base replaces the old one:
//
//	pieces     1 2 3 | 4 5 | 6 7 8 | 9 |      | is a snapshot
//	base B           ^ begins   ^ stored
//	manifest     A+1-3 A+1-5   A+1-8 B+4-9
//
// A standby applies only the pieces. It reads a base when it begins, and when the pieces that it
// lacks are gone.
//
// The files are kept beside the task log, by package checkpoint. docs/design/state.md has the reasons.
//
// # Goroutines and bounds
//
// A restore or a standby reads up to three files ahead, each on a goroutine that Source.Each
// awaits. Two files of the changelog, of 4 MiB each, and two of a base may wait for their upload.
// Then encoding waits, and what a cache evicts meanwhile stays on the local disk.
package changelog
