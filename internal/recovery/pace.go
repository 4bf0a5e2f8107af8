package recovery

// A Pace tells a machine what its writes to the log cost just now. It decides only when they are
// made, so no replay depends on it. With the zero Pace each is made as soon as it is of use.
type Pace struct {
	// Append is the pause between two appends for frames that wait, unless these fill much of a window.
	Append Tick
	// Pressed tells that the task has no time to spare, and Costly that its snapshots take much.
	Pressed, Costly bool
}
