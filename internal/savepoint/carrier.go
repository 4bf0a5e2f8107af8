package savepoint

// A Carrier is the reader of a source, or the writer of a sink, whose own state can go to any number of
// tasks. Without it a position or a snapshot goes to the task of the same index, as it is.
type Carrier interface {
	// Leave returns what the next tasks need. It is called at a standstill, and changes nothing: the
	// task may go on.
	Leave() ([]byte, error)
	// Enter takes the place of Seek or Restore. It gets what each earlier task has left, by its index.
	// Again reports that Choices.Again names the step.
	Enter(left [][]byte, again bool) error
}
