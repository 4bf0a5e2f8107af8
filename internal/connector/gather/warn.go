package gather

// A Warner is the bolt.Context of a task that can tell its user something.
type Warner interface{ Warn(step, text string) }

// Warn reports, while a step is prepared, what it runs with though that is hardly meant. The text ends with the remedy.
func Warn(ctx any, step, text string) {
	if w, ok := ctx.(Warner); ok {
		w.Warn(step, text)
	}
}
