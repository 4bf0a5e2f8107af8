package recovery

// A Pace tells a machine what its writes to the log cost just now. It decides only when they are
// made, so no replay depends on it. With the zero Pace each is made as soon as it is of use.
type Pace struct {
	// Append is the time between the moments at which a task appends for frames that wait, unless these
	// fill much of a window. Phase is how long before tick 0 such a moment was.
	Append, Phase Tick
	// Pressed tells that the task has no time to spare, and Costly that its snapshots take much.
	Pressed, Costly bool
}

// After returns the first moment for an append after a tick: that tick, if there is no pause.
func (p Pace) After(t Tick) Tick {
	if p.Append == 0 {
		return t
	}
	return t + p.Append - (t+p.Phase)%p.Append
}
