// Package inspect shows the state of a topology as its user knows it, without the program.
//
// The nouns:
//
//   - A Source has the entries of steps. Saved reads them in a savepoint, and Live asks the tasks that run.
//   - A Query names a step, and perhaps one key.
//   - A Row is one thing that the step holds: a value, a window, a timer, a position.
//   - An Edit deletes and loads rows. Apply writes the savepoint that results.
//   - A Question goes to one task, and Reply makes its Answer. The Tasks of a Live carry both.
//
// For example:
//
//	key := "the"
//	for row, err := range inspect.Rows(ctx, inspect.Saved(savepoint.File(path)), inspect.Query{Step: "count", Key: &key}) {
//		…
//	}
//
// Reading changes no result. A savepoint is of one moment. A listing of tasks that run is not: they work between its
// parts, so each entry is as it was when its turn came. It may also show what a recovery takes back.
package inspect
