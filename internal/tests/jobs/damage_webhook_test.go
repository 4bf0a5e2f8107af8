//go:build linux

package jobs

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// A hook is a job that reads a webhook.
type hook struct {
	*testing.T
	dir, addr string

	mu   sync.Mutex
	read []string
	told string
}

func newHook(t *testing.T) *hook {
	free := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	must.Do(t, free.Close())
	return &hook{T: t, dir: t.TempDir(), addr: free.Addr().String()}
}

// post sends requests, each until it is acknowledged.
func (h *hook) post(ctx context.Context, texts []string) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for len(texts) > 0 && ctx.Err() == nil {
		answer, err := client.Post("http://"+h.addr, "application/json", strings.NewReader(fmt.Sprintf("%q", texts[0])))
		if err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK {
			texts = texts[1:]
			continue
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// run posts some texts, and drains the job when it has read the last one.
func (h *hook) run(texts []string, options ...askback.Option) error {
	ctx, cancel := context.WithTimeout(h.Context(), 2*time.Minute)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer cancel()
	sender.Go(func() { h.post(ctx, texts) })
	h.read, h.told = nil, ""
	drain := make(chan struct{})
	last := sync.OnceFunc(func() { close(drain) })
	t := stream.New("hook")
	in := stream.From(t, "in", journal.Webhook(h.addr, format.JSON[string]()))
	stream.ForEach(in, "out", func(_ context.Context, text string) error {
		h.read = append(h.read, text)
		if text == texts[len(texts)-1] {
			last()
		}
		return nil
	})
	tell := func(e askback.Event) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.told += e.String() + "\n"
	}
	options = append(options, askback.WithDir(h.dir), askback.WithDrain(drain, 0), askback.OnEvent(tell))
	_, err := askback.Run(ctx, t, options...)
	return err
}

func (h *hook) flip(text string) {
	for _, path := range must.Get(filepath.Glob(filepath.Join(h.dir, "jetstream/$G/streams/*/msgs/*.blk"))) {
		data := must.Get(os.ReadFile(path))
		at := bytes.Index(data, []byte(`.http"`+text))
		if at >= 0 {
			data[at+8] ^= 1
			must.Do(h, os.WriteFile(path, data, 0o600))
			return
		}
	}
	h.Fatalf("no journal has %q", text)
}

func TestDamagedJournal(t *testing.T) {
	suite.System(t)
	h := newHook(t)
	must.Do(t, h.run([]string{"first"}))
	older := filepath.Join(t.TempDir(), "streams")
	streams := filepath.Join(h.dir, "jetstream/$G/streams")
	must.Do(t, os.CopyFS(older, os.DirFS(streams)))
	must.Do(t, h.run([]string{"second", "third", "fourth"}))

	t.Log("the job has read the damaged request, so it goes on")
	h.flip("third")
	must.Do(t, h.run([]string{"fifth"}))
	if !slices.Equal(h.read, []string{"fifth"}) || !strings.Contains(h.told, "the store was damaged") {
		t.Fatalf("it has read %q, and told\n%s", h.read, h.told)
	}

	t.Log("the log is put back, so the job needs that request")
	must.Do(t, os.Remove(filepath.Join(h.dir, "jetstream/$G/askback.inventory")))
	for _, path := range must.Get(filepath.Glob(filepath.Join(older, "*"))) {
		if !isJournal(path) {
			to := filepath.Join(streams, filepath.Base(path))
			must.Do(t, os.RemoveAll(to))
			must.Do(t, os.CopyFS(to, os.DirFS(path)))
		}
	}
	err := h.run([]string{"sixth"})
	if failure.CauseOf(err) != failure.InputGone || !strings.Contains(failure.RemedyOf(err), "--restore") {
		t.Fatalf("it has read %q, and ended with %v", h.read, err)
	}
	if strings.Contains(failure.Text(err), "--restore") {
		t.Errorf("the restore is advised twice: %v", err)
	}
	must.Do(t, h.run([]string{"seventh"}, askback.WithRestore()))
	read := slices.DeleteFunc(h.read, func(text string) bool { return text == "sixth" }) // if the failing job took it
	if !slices.Equal(read, []string{"second", "fourth", "fifth", "seventh"}) || !strings.Contains(h.told, "LOSES") {
		t.Fatalf("the restore has read %q, and told\n%s", read, h.told)
	}
	must.Do(t, h.run([]string{"eighth"}))
	if strings.Count(h.told, "\n") != 1 { // that it listens
		t.Errorf("a later start tells\n%s", h.told)
	}
}

// A kill leaves an inventory that lacks the newest requests. Their loss must not pass for a power cut.
func TestJournalLosesItsNewestRequest(t *testing.T) {
	suite.System(t)
	h, power := newHook(t), askback.WithDurability(askback.Power)
	must.Do(t, h.run([]string{"first"}, power))
	account := filepath.Join(h.dir, "jetstream/$G")
	older := filepath.Join(t.TempDir(), "account")
	must.Do(t, os.CopyFS(older, os.DirFS(account)))
	must.Do(t, h.run([]string{"second"}, power))

	// Only the receipt still tells of the second request.
	receipt := must.Get(filepath.Glob(filepath.Join(account, "streams/*/askback.receipt")))[0]
	text := must.Get(os.ReadFile(receipt))
	must.Do(t, os.RemoveAll(account))
	must.Do(t, os.CopyFS(account, os.DirFS(older)))
	must.Do(t, os.WriteFile(receipt, text, 0o600))

	err := h.run([]string{"third"}, power)
	if failure.CauseOf(err) != failure.InputGone || !strings.Contains(failure.RemedyOf(err), "--restore") {
		t.Fatalf("it has read %q, and ended with %v", h.read, err)
	}
	must.Do(t, h.run([]string{"fourth"}, power, askback.WithRestore()))
	if !strings.Contains(h.told, "LOSES") {
		t.Errorf("the restore has read %q, and told\n%s", h.read, h.told)
	}
}

// The journal is in the directory, so it is always lost with it.
func TestLostDirectoryOfAWebhook(t *testing.T) {
	suite.System(t)
	h, backups := newHook(t), t.TempDir()
	must.Do(t, h.run([]string{"first", "second"}))
	stopped := must.Get(jobdir.Open(t.Context(), h.dir))
	file := savepoint.File(filepath.Join(backups, "hook-20260102T150405.000Z.savepoint"))
	must.Get(stopped.Save(t.Context(), file))
	must.Do(t, stopped.Close())
	must.Do(t, os.RemoveAll(h.dir))
	schedule := askback.WithSavepointEvery(backups, time.Hour, 0)
	must.Do(t, h.run([]string{"third"}, schedule, askback.WithIfLost(askback.LostResume)))
	if !slices.Equal(h.read, []string{"third"}) || !strings.Contains(h.told, "LOSES") {
		t.Errorf("it has read %q, and told\n%s", h.read, h.told)
	}
}

func isJournal(folder string) bool {
	return bytes.Contains(must.Get(os.ReadFile(filepath.Join(folder, "meta.inf"))), []byte("Askback: journal"))
}
