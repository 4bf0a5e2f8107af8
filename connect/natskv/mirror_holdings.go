package natskv

import (
	"context"
	"crypto/sha256"
	"errors"
	"strconv"

	"github.com/askback/askback/internal/transport/jsapi"
)

// The headers of a mirror's messages. Buckets store them, and clients ignore them.
const (
	ownerHeader  = "Askback-Mirror" // the job and the step
	writerHeader = "Askback-Writer" // the incarnation of the task
	serialHeader = "Askback-Serial" // that of the table.Write
)

// Holdings are what a bucket has, as a mirror sees it. They observe the mirror's follower.
type holdings struct {
	owner, writer string

	keys map[string]holding
	// disturbed tells that the mirror's keys may differ from the rows before the next write. A Begin clears it.
	disturbed bool
	// claimed is the bucket's last revision when the task had first read it. Later messages of the mirror are its own.
	claimed uint64
}

// A holding is the last message of a key.
type holding struct {
	revision uint64
	live     bool     // it is no marker
	own      bool     // the mirror has written it, in any run
	serial   int64    // if it is own
	sum      [16]byte // of the value, if it is own
}

func sumOf(value []byte) [16]byte {
	sum := sha256.Sum256(value)
	return [16]byte(sum[:16])
}

// has reports whether a write would change nothing, or would delete what is not the mirror's.
func (h holding) has(w *write) bool {
	if w.puts() {
		return h.own && h.live && h.sum == sumOf(w.value)
	}
	return !h.own || !h.live
}

// errRival restarts the task. The task log then ends the incarnation that was replaced, and the other one compares
// all rows.
var errRival = errors.New("another task writes there as this mirror: if it is of a second job with this name, " +
	"stop that job or give it another name")

func (h *holdings) reset() {
	h.keys = map[string]holding{}
	h.disturbed = true
}

func (h *holdings) see(_ context.Context, key string, m *jsapi.Message) error {
	next := holding{revision: m.Seq, live: !isMarker(m), own: m.Header.Get(ownerHeader) == h.owner}
	if !next.own {
		h.vanish(key)
		h.keys[key] = next
		return nil
	}
	if m.Seq > h.claimed && m.Header.Get(writerHeader) != h.writer {
		return errRival
	}
	next.serial, _ = strconv.ParseInt(m.Header.Get(serialHeader), 10, 64) // 0 is older than any write
	next.sum = sumOf(m.Data)
	h.keys[key] = next
	return nil
}

func (h *holdings) vanish(key string) {
	if was := h.keys[key]; was.own && was.live {
		h.disturbed = true
	}
	delete(h.keys, key)
}

// rows counts the mirror's keys that have a value.
func (h *holdings) rows() (n int64) {
	for _, held := range h.keys {
		if held.own && held.live {
			n++
		}
	}
	return n
}
