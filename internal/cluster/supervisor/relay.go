package supervisor

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
)

// roleRelay is the value of cluster.RoleVariable by which a program with this package is a relay.
const roleRelay = "relay"

// init makes the process a relay if a supervisor has started it as one. It is done here, and not in main: a program that
// forgot it would start a supervisor in place of a relay, and that again.
func init() {
	if os.Getenv(cluster.RoleVariable) == roleRelay {
		os.Exit(beRelay(os.Args[1:]))
	}
}

// beRelay copies standard input, the pipe that a worker writes to, to the files of an output until no process has the
// pipe open any more. Nothing but SIGKILL ends it before: a worker whose relay is missing waits when the pipe is full.
func beRelay(args []string) int {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	if len(args) != 3 {
		return cluster.ExitError
	}
	most, err1 := strconv.ParseInt(args[1], 10, 64)
	files, err2 := strconv.Atoi(args[2])
	if err1 != nil || err2 != nil {
		return cluster.ExitError
	}
	out := &output{path: args[0], most: most, files: files}
	go out.touch(nil) // until the process ends
	relayAll(os.Stdin, &relayed{output: out})
	return cluster.ExitDone
}

const (
	relayChunk = 64 << 10
	relayQueue = 16          // chunks that wait for a slow disk
	relayWait  = time.Second // for room in the queue, before what the worker writes is dropped
)

// relayAll copies all of in. A disk that stands still makes the worker wait for relayWait at most: then the relay drops what
// comes, until the disk writes again.
func relayAll(in io.Reader, out *relayed) {
	queue, done := make(chan chunkOf, relayQueue), make(chan struct{})
	go func() {
		defer close(done)
		for c := range queue {
			out.drop(c.missed, errSlowDisk)
			out.write(c.text)
		}
		out.close()
	}()
	buffer, missed, stalled := make([]byte, relayChunk), int64(0), false
	for {
		n, err := in.Read(buffer)
		if n > 0 {
			c := chunkOf{missed: missed, text: append([]byte(nil), buffer[:n]...)}
			if enqueue(queue, c, stalled) {
				missed, stalled = 0, false
			} else {
				missed, stalled = missed+int64(n), true
			}
		}
		if err != nil {
			break
		}
	}
	close(queue)
	<-done
}

// A chunkOf is a part of a worker's output, and how many bytes before it were dropped.
type chunkOf struct {
	missed int64
	text   []byte
}

// enqueue reports whether there was room in the queue, at once or, unless it has stalled, soon.
func enqueue(queue chan<- chunkOf, c chunkOf, stalled bool) bool {
	if sent := routine.Offer(queue, c); sent || stalled {
		return sent
	}
	select {
	case queue <- c:
		return true
	case <-time.After(relayWait):
		return false
	}
}

var errSlowDisk = fmt.Errorf("the disk was too slow")

// relayed is the file that a relay appends to. It is rotated at the end of a line; a line longer than relayChunk is cut.
type relayed struct {
	*output
	file    *os.File // nil: not open
	size    int64
	dropped int64 // bytes that could not be written, and are not reported yet
	why     error // of the last of them
}

// write appends a text, or drops and counts what cannot be written.
func (r *relayed) write(text []byte) {
	for len(text) > 0 {
		if r.file != nil && r.size >= r.most {
			r.rotate()
		}
		if err := r.ready(); err != nil {
			r.drop(int64(len(text)), err)
			return
		}
		part := text
		full := min(max(r.most-r.size-1, 0), int64(len(text))) // the byte that fills the file
		if i := bytes.IndexByte(text[full:], '\n'); i >= 0 {
			part = text[:int(full)+i+1]
		}
		n, err := r.file.Write(part)
		r.size += int64(n)
		if err != nil {
			r.drop(int64(len(part)-n), err)
		}
		text = text[len(part):]
	}
}

// ready opens the file, and reports in it what was dropped before.
func (r *relayed) ready() error {
	if r.file == nil {
		f, err := r.open()
		if err != nil {
			return err
		}
		info, err := f.Stat()
		if err != nil {
			_ = f.Close()
			return err
		}
		r.file, r.size = f, info.Size()
	}
	if r.dropped == 0 {
		return nil
	}
	n, err := fmt.Fprintf(r.file, "\naskback: %d bytes of output were dropped here: %s\n", r.dropped, oneLine(r.why))
	r.size += int64(n)
	if err == nil {
		r.dropped = 0
	}
	return err
}

// drop counts bytes that are not written.
func (r *relayed) drop(n int64, why error) {
	if n > 0 {
		r.dropped, r.why = r.dropped+n, why
	}
}

// rotate renames the files, or empties the newest if they cannot be renamed: it must not grow for ever.
func (r *relayed) rotate() {
	if r.output.rotate() != nil {
		_ = r.file.Truncate(0)
	}
	_ = r.file.Close()
	r.file, r.size = nil, 0
}

func (r *relayed) close() {
	if r.dropped > 0 {
		_ = r.ready() // reports it, if that can be written now
	}
	if r.file != nil {
		_ = r.file.Close()
	}
}
