// Package natscheck names what a NATS server lacks for the runtime, with the remedy: its version, JetStream, room, the
// settings of a stream, and what it takes to log in.
//
//	nc, err := nats.Connect(url)
//	if err := natscheck.Version(nc); err != nil { … }   // the server is too old
//	_, err = js.CreateStream(ctx, config)
//	return natscheck.Explain(err)                       // "JetStream is off: …"
package natscheck

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
)

// What a server may lack.
var (
	// ErrTooOld occurs for a server below version 2.11, which has neither batched reads of a stream nor messages that expire
	// each by itself.
	ErrTooOld = errors.New("the NATS server is too old")
	// ErrNoJetStream occurs for a server, or an account of it, without JetStream.
	ErrNoJetStream = errors.New("JetStream is off")
	// ErrNoRoom occurs when a limit of the server, the account or the stream is reached, or the disk is full.
	ErrNoRoom = errors.New("JetStream has no room")
	// ErrNoStore occurs when the server cannot make the files of a new stream.
	ErrNoStore = errors.New("JetStream cannot write to its store")
)

// The oldest version that has what the runtime needs.
const (
	leastMajor = 2
	leastMinor = 11
)

// Version returns ErrTooOld with the server's address and version, or nil. A version of another form is taken for new.
func Version(nc *nats.Conn) error {
	version := nc.ConnectedServerVersion()
	var major, minor int
	if n, _ := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor); n != 2 {
		return nil
	}
	if major > leastMajor || major == leastMajor && minor >= leastMinor {
		return nil
	}
	return fmt.Errorf("%w: %s has version %.40s; replace it by %d.%d or newer", ErrTooOld, Redact(nc.ConnectedUrl()), version, leastMajor, leastMinor)
}

// A lack is a reason why JetStream refuses.
type lack struct {
	err    error
	remedy string
}

const (
	serverOff  = "start the server with -js, or with a block jetstream {} in its configuration"
	accountOff = "enable it for the account: jetstream: enabled in its block, or storage limits in its JWT"
)

// lacks are JetStream's error codes that a retry does not cure.
var lacks = map[int]lack{
	10002:       {ErrNoRoom, "raise the account's limits (max_file), or delete streams"},
	10023:       {ErrNoRoom, "raise the server's limits (max_file_store)"},
	10027:       {ErrNoRoom, "raise the account's max_streams, or delete streams"},
	10028:       {ErrNoRoom, "raise the server's limits (max_mem_store)"},
	10039:       {ErrNoJetStream, accountOff},
	codeNoStore: {ErrNoStore, "make room on the server's disk, or let the server write to its store_dir; the server's log has the reason"},
	10047:       {ErrNoRoom, "raise the limit of the server (max_file_store) or of the account (max_file)"},
	10076:       {ErrNoJetStream, serverOff},
	10077:       {ErrNoRoom, "raise the stream's max_bytes; if the disk is full, free space and restart the server"},
	10113:       {ErrNoRoom, "unset the account's max_bytes_required: the size of a log is not known before"},
}

// codeNoStore is JetStream's code for a stream whose files cannot be made.
const codeNoStore = 10049

// createTimeout is how long Create tries. A store that cannot be written to for longer is an error.
const createTimeout = time.Second

// Create calls f, which makes a stream, again while the server cannot make the stream's files. A server removes the directories of
// an account whose last stream was deleted a moment ago, and may remove them while it makes the next stream in them.
func Create(ctx context.Context, f func() error) error {
	noStore := func(err error) bool { return codeOf(err) == codeNoStore }
	return retry.Do(ctx, retry.Policy{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond, For: createTimeout, Again: noStore}, f)
}

// Lack returns the remedy for an error code of JetStream, and what the code means, one of the errors above; nil if it means none
// of them.
func Lack(code int) (remedy string, kind error) { return lacks[code].remedy, lacks[code].err }

// Explain adds what the server lacks and the remedy to an error of package jetstream. Other errors are returned as they are.
func Explain(err error) error {
	if errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrJetStreamNotEnabled) {
		return fmt.Errorf("%w: %s (%w)", ErrNoJetStream, serverOff, err)
	}
	if remedy, kind := Lack(codeOf(err)); kind != nil {
		return fmt.Errorf("%w: %s (%w)", kind, remedy, err)
	}
	return err
}

// codeOf returns JetStream's code of an error, or 0.
func codeOf(err error) int {
	var e jetstream.JetStreamError
	if errors.As(err, &e) && e.APIError() != nil {
		return int(e.APIError().ErrorCode)
	}
	return 0
}

// Close ends a connection on purpose. Conn.Close would tell its handler of disconnects that the server is lost.
func Close(nc *nats.Conn) {
	nc.SetDisconnectErrHandler(nil)
	nc.Close()
}
