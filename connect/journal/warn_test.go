package journal_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/testkit/must"
)

func (h *hook) logged(text string, want int) {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := strings.Count(h.log, text); n != want {
		h.t.Errorf("the log has %q %d times, want %d:\n%s", text, n, want, h.log)
	}
}

func TestKeyAloneNamesADelivery(t *testing.T) {
	t.Parallel()
	h := startHook(t, events().Key(func(http.Header, []byte) string { return "same" }))
	h.post(200, "seq", `{"N":1}`)
	h.post(200, "duplicate", `{"N":1,"attempt":2}`)
	h.finish("{1 }")
	h.logged("WARN", 0)
}

func TestJournalWithoutItsLogIsRefused(t *testing.T) {
	t.Parallel()
	nc, _ := fixture(t)
	dir := t.TempDir()
	h := startHook(t, events().Conn(nc), askback.WithDir(dir))
	h.post(200, "seq", `{"N":1}`)
	h.kill()
	h.finish("{1 }")

	h = startHook(t, events().Conn(nc), askback.WithDir(dir))
	h.post(200, "seq", `{"N":2}`)
	h.finish("{2 }")

	other := askback.WithDir(t.TempDir())
	for range 2 {
		h = startHook(t, events().Conn(nc), other)
		if <-h.ended; !strings.Contains(fmt.Sprint(h.err), "RiskDuplicates") || len(h.values) > 0 {
			t.Fatalf("it has emitted %q: %v", h.values, h.err)
		}
	}
	startHook(t, events().Conn(nc).RiskDuplicates(), other).finish("{1 }", "{2 }")
}

func TestLostMessagesWarn(t *testing.T) {
	t.Parallel()
	const warning = "NATS messages were lost"
	nc, _ := fixture(t)
	h := &hook{t: t}
	ctx := guest.Enter(t.Context(), slog.New(slog.NewTextHandler(h, nil)))
	j := must.Get(journal.Open(ctx, nc, journal.Options{Stream: "lines", MaxBytes: 2000}))
	defer j.Close()
	must.Do(t, j.Listen("raw"))
	must.Do(t, nc.Publish("raw", []byte("fits")))
	must.Do(t, nc.Publish("raw", make([]byte, 3000)))
	h.until("it warns", func() bool { return strings.Contains(h.log, `"lost so far"=1`) })
	must.Do(t, nc.Publish("raw", make([]byte, 3000)))
	must.Do(t, nc.Flush())
	must.Do(t, j.Close())
	h.logged(warning, 2)
	h.logged(`"lost so far"=2`, 1)
}
