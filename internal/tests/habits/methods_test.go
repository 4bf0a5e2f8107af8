package habits_test

import (
	"context"
	"database/sql"
	"io"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

type (
	neverTicked    struct{ passing }
	neverIdle      struct{ passing }
	wrongFinish    struct{ passing }
	wrongClose     struct{ passing }
	wrongWatermark struct{ passing }
	wrongRestore   struct{ onlySnapshot }
	byPointer      struct{ passing }
	onlySnapshot   struct{ passing }
	onlyCommit     struct{ passing }
	openedBolt     struct{ passing }
	cleanedUp      struct{ passing }
	onTick         struct{ passing }
	misspelt       struct{ passing }
	initialized    struct{ passing }
	flushing       struct{ passing }
	decorator      struct{ bolt.Bolt }
	forwarder      struct{ bolt.Bolt }
	helped         struct {
		passing
		*io.PipeReader
	}
)

func (neverTicked) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }
func (neverIdle) HandleIdle(context.Context, bolt.Emitter) error        { return nil }
func (wrongFinish) Finish(bolt.Emitter) error                           { return nil }
func (wrongClose) Close()                                               {}
func (wrongWatermark) HandleWatermark(int64) error                      { return nil }
func (wrongRestore) Restore(string)                                     {}
func (*byPointer) Prepare(bolt.Context) error                           { return nil }
func (onlySnapshot) Snapshot() ([]byte, error)                          { return nil, nil }
func (onlyCommit) Commit() error                                        { return nil }
func (openedBolt) Open(bolt.Context) error                              { return nil }
func (cleanedUp) Cleanup()                                              {}
func (onTick) OnTick(context.Context, time.Time, bolt.Emitter) error    { return nil }
func (misspelt) Finnish(context.Context, bolt.Emitter) error            { return nil }
func (initialized) Init(bolt.Context) error                             { return nil }
func (flushing) Finish(context.Context, bolt.Emitter) error             { return nil }

func (f forwarder) Finish(ctx context.Context, out bolt.Emitter) error {
	return f.Bolt.(bolt.Finisher).Finish(ctx, out)
}

func (helped) Flush(context.Context, bolt.Emitter) error { return nil }
func (helped) Init(context.Context) error                { return nil }
func (helped) Close() error                              { return nil }
func (helped) Cleanup()                                  {}
func (helped) Commit(*sql.Tx) error                      { return nil }
func (helped) Finish(word string) string                 { return word }
func (helped) Open(string) error                         { return nil }
func (helped) Snapshot() map[string]int64                { return nil }

func TestMethodOfABoltThatIsNeverCalledIsRefused(t *testing.T) {
	for cause, x := range map[string]bolt.Bolt{
		"Tick that is never called, since its operator has no interval": neverTicked{},
		"declare CloseIdle": neverIdle{},
		"declare it as Finish(context.Context, bolt.Emitter) error": wrongFinish{},
		"Close that is never called, since its signature":           wrongClose{},
		"declare it as HandleWatermark(":                            wrongWatermark{},
		"declare it as Restore([]byte) error":                       wrongRestore{},
		"Prepare that is never called, since it has a pointer":      byPointer{},
		"it has no Restore":                                         onlySnapshot{},
		"it has no Snapshot and Restore":                            onlyCommit{},
		"declare it as Prepare(bolt.Context) error":                 openedBolt{},
		"Cleanup that is never called":                              cleanedUp{},
		"OnTick that is never called":                               onTick{},
		"Finnish that is never called":                              misspelt{},
		"Init that is never called":                                 initialized{},
		"give habits_test.decorator a method Finish(":               decorator{decorator{flushing{}}},
		"give habits_test.decorator a method Commit(":               decorator{files.Bolt(t.TempDir())()},
		"": helped{},
	} {
		factory := func() bolt.Bolt { return x }
		b, _, _ := through(3, factory)
		wantCause(t, run(t, b), cause)
		b, _, _ = through(3, bolt.Chain("first", newPassing).Fields("n").Then("second", factory).New)
		wantCause(t, run(t, b), cause)
	}
}

func TestDecoratorThatHidesNothingRuns(t *testing.T) {
	chain := bolt.Chain("first", newPassing).Fields("n").Then("second", newPassing)
	b, _, _ := through(3, func() bolt.Bolt { return decorator{chain.New()} })
	b.Bolt("forwards", func() bolt.Bolt { return forwarder{flushing{}} }).Shuffle("in").Fields("n")
	wantCause(t, run(t, b), "")
}

type ended[Out any] struct{ place }

func (*ended[Out]) Next(context.Context, Out) error { return io.EOF }

type prepared[Out any] struct{ ended[Out] }

func (*prepared[Out]) Prepare(bolt.Context) error { return nil }

func TestPrepareOfASpoutIsRefused(t *testing.T) {
	const cause = "declare it as Open(bolt.Context) error"
	source := spout.Func(func() spout.Spout { return new(prepared[spout.Emitter]) })
	wantCause(t, run(t, fromSpout(source, 1)), cause)
	wantCause(t, run(t, fromSpout(spout.Through(spout.Repeat(source, 2)).Fields("n").Then("x", newPassing), 1)), cause)
	reader := readerFunc(func() stream.Reader[uint64] { return new(prepared[func(uint64)]) })
	wantCause(t, run(t, fromReader(reader, 1)), cause)
}

func TestTickOfAWriterNeedsAnInterval(t *testing.T) {
	top, _ := written(3, func() stream.Writer[int64] { return new(batchWriter) })
	wantCause(t, run(t, top), "its sink has no interval")
}
