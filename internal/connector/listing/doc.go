// Package listing finds the new files of a folder and the new objects of a bucket, with requests that follow what is
// new. The manual is docs/connect/files.md.
//
// A Lister divides the keys into spans of about one page. It keeps the objects that are ahead: those that the task
// knows by name, or has not read yet. While they are few, that is all objects, and each round lists every span.
//
// When a task would know too many, it folds those that are dealt with. A source that watches then keeps a hash of each
// in its ledger, for as long as the object exists. A source that ends reads in the order of the keys, so a cursor for
// each span is enough. The task stores either as its note.
//
//	keys    ├── span ──┼── span ──┼── span ──┼── span ──►
//	        closed     closed     open       the last
//	listed  in turns   in turns   each round each round
//
//	lister.go   lists spans, and folds       arrival.go  tells what is new in a span
//	turns.go    chooses the spans of a round ledger.go   remembers the folded objects
//	backlog.go  bounds the unread objects    note.go     the stored form
//	skipped.go  logs skipped names           cursors.go  the cursors that other tasks, or release 0.4, have left
//
// A Lister belongs to the goroutine that calls List of its input.
package listing
