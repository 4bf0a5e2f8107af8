package source

import "context"

// Capabilities are all that an input can do beside List, Open and Close. A field is zero if it cannot. They are
// resolved once, when the input is made. A position of type any is a *P.
type Capabilities struct {
	// Kind names the connector. It takes no positions that one of another kind has left. It is stored.
	Kind string
	// Label returns what messages call a partition. The default is "partition" and its name.
	Label func(partition string) string

	// An input has these three by being a connect.Waiter, a connect.Reporter or a connect.Releaser.

	Wait    func(context.Context) error
	Report  func(context.Context, map[string]Position) error
	Release func(context.Context, map[string]Position) error

	// Listing and reading.

	// Learn precedes the first Open. It is for an input that must know all restored partitions, the ended
	// ones too, to open one.
	Learn func(ctx context.Context, known Known)
	// Rests tells cheaply that a listing would have the same partitions as the last one. It returns the ends
	// that have moved since, by partition, unless a listing is needed.
	Rests func() (ends map[string]int64, ok bool)
	// Defers reports whether the last listing has left out a partition that was there at the first. It is for
	// an input that may list a partition only some time after it has come.
	Defers func() bool
	// StartEnd returns an offset before which lies all that was there at the start, once the reader has come
	// to it. It is for an input of one partition whose reader can have nothing for a while, although it is
	// behind, or can have something in each Read, although it is not. The task's goroutine calls it.
	StartEnd func() (offset int64, known bool)
	// WakeBy precedes the first Read of a reader that Open has returned. The reader then sleeps while it has
	// caught up: it has no goroutine, and the context of its calls ends. It calls wake when it may have news,
	// from any goroutine.
	WakeBy func(reader any, wake func())

	// Moving to another program.

	// Leaving adds to a position what the next program could not know. It is not called if Regroup is set.
	Leaving func(at any)
	// Refill changes a position, so that steps which have lost their state get it again.
	Refill func(at any, lost func(step string) bool)
	// Resumes reports whether this program reads on in a partition that has ended at a position. It is for an
	// input that ends the partitions which its program does not read, and still lists them.
	Resumes func(partition string, at any) bool
	// Regroup returns the group of a partition that another plan has left. It is for an input whose groups depend on
	// where its tasks run.
	Regroup func(at any) string

	// Restoring.

	// Gone returns what is gone behind the positions of a restore point: the losses of the partitions that
	// have not ended or that the input Resumes, by name. It may add partitions that are not known and have
	// lost their beginning. Each must be Mine, and its own group.
	Gone func(ctx context.Context, known Known) (map[string]Loss, error)
	// Untraced follows Gone, and describes the losses that Gone cannot find; "" if there are none.
	Untraced func() string
}

// A Capable input declares its capabilities. The method does no I/O.
type Capable interface{ Capabilities() Capabilities }

// CapabilitiesOf resolves those of an input, except Report and Release, which need the type of its positions.
func CapabilitiesOf(input any) Capabilities {
	var can Capabilities
	if in, ok := input.(Capable); ok {
		can = in.Capabilities()
	}
	if in, ok := input.(waiter); ok {
		can.Wait = in.Wait
	}
	return can
}
