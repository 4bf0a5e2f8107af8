package natscheck

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"github.com/nats-io/nats.go"
)

// An ErrorWatch notes errors of a connection that others use too. The server refuses a message or a subscription
// without a reply, and Conn.LastError forgets that at the next error of any kind. Only the connection's error handler
// gets them all. So a relay is put before that handler, and stays there.
type ErrorWatch struct {
	conn   *nats.Conn
	wanted func(error) bool
	noted  error // watching guards it
}

var (
	watching sync.Mutex
	watches  = map[*ErrorWatch]bool{}
)

// WatchErrors notes the wanted errors from now on, until Close.
func WatchErrors(nc *nats.Conn, wanted func(error) bool) *ErrorWatch {
	w := &ErrorWatch{conn: nc, wanted: wanted}
	watching.Lock()
	defer watching.Unlock()
	watches[w] = true
	putRelay(nc)
	return w
}

// Take returns the last error that was noted since the last call; nil if there is none.
func (w *ErrorWatch) Take() error {
	watching.Lock()
	defer watching.Unlock()
	err := w.noted
	w.noted = nil
	return err
}

// Close ends the watch.
func (w *ErrorWatch) Close() {
	watching.Lock()
	defer watching.Unlock()
	delete(watches, w)
}

// AwaitErrors returns when the watches have the errors that a connection has had since it last connected. After a
// flush these include the refusals of all that was sent before.
func AwaitErrors(ctx context.Context, nc *nats.Conn) error {
	watching.Lock()
	putRelay(nc) // the program may have set another handler
	watching.Unlock()
	if nc.LastError() == nil {
		return nil
	}
	passed := make(marker)
	passed.enqueue(nc)
	select {
	case <-passed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("a handler of the connection does not return: %w", ctx.Err())
	}
}

// A relay tells the watches of an error, and then the program's own handler.
type relay struct{ next nats.ErrHandler }

// putRelay makes a relay the handler of a connection, unless it has one. The caller holds watching.
func putRelay(nc *nats.Conn) {
	r := relay{nc.ErrorHandler()}
	if reflect.ValueOf(r.next).Pointer() != reflect.ValueOf(r.handle).Pointer() {
		nc.SetErrorHandler(r.handle)
	}
}

func (r relay) handle(nc *nats.Conn, sub *nats.Subscription, err error) {
	if passed, is := err.(marker); is {
		close(passed)
		return
	}
	watching.Lock()
	for w := range watches {
		if w.conn == nc && w.wanted(err) {
			w.noted = err
		}
	}
	watching.Unlock()
	if r.next != nil {
		r.next(nc, sub, err)
	}
}

// A marker is an error that follows the others to the relay, which closes it. It is also an encoder that fails so.
type marker chan struct{}

// enqueue puts the marker behind the errors that wait for the handler. The client has one way to do that without
// the server: it reports there when a value of a bound channel cannot be encoded.
func (m marker) enqueue(nc *nats.Conn) {
	values := make(chan struct{}, 1)
	values <- struct{}{}
	//lint:ignore SA1019 nothing has replaced it
	_ = (&nats.EncodedConn{Conn: nc, Enc: m}).BindSendChan("", values) // it refuses only what is no channel
}

func (marker) Error() string                        { return "askback: a check of the error handler, and no fault" }
func (m marker) Encode(string, any) ([]byte, error) { return nil, m }
func (m marker) Decode(string, []byte, any) error   { return m }
