package recovery

import "github.com/askback/askback/channel"

// Parked is the Value of a Drain that is to go around the task. Only a Parker heeds it.
const Parked = 2

// A Parker is a machine whose task can stand still with input that it has not consumed.
type Parker interface {
	// Waiting returns the frames of an input that are received and not consumed, in order.
	Waiting(Input) []channel.Frame
}
