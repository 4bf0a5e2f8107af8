package web_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
)

// Output is shown as it comes, with every character of it as text, and can be searched.
func TestOutput(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	c, page := staged(t)
	c.Output("host-1", "\x1b[31mplain\x1b[0m "+hostile, `{"level":"error","ts":"2026-01-02T03:04:05Z","msg":"no <b>disk</b>","task":"count.0","path":"/tmp"}`)
	c.Output("host-2", "of another worker", strings.Repeat("long ", 2000))
	tab := browser.Open(page + "/logs/words")
	tab.Until(`document.querySelectorAll(".output li").length === 6 && document.querySelector(".output li.error time")`)
	tab.Shoot("output")
	tab.Audit()
	var shown string
	tab.Eval(`document.querySelector(".output").innerText`, &shown)
	for _, want := range []string{"host-1/0 �[31mplain�[0m �[31m", "<script>window.ran=1</script>", "error count.0 no <b>disk</b> path=/tmp", "host-2/3 of another worker"} {
		if !strings.Contains(shown, want) {
			t.Errorf("%q is not in\n%.2000s", want, shown)
		}
	}
	if len(shown) > 8000 {
		t.Errorf("a line of 10,000 characters is not shortened")
	}
	tab.Eval(`document.querySelector("[type=search]").value = "DISK"; document.querySelector("form button").click()`, nil)
	tab.Until(`document.querySelectorAll(".output li").length === 1 && document.body.innerText.includes("1 line with “DISK” among the newest 6")`)
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
}

// Tuples are shown as they pass, by their fields.
func TestTuples(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	c, page := staged(t)
	c.Answer("askback.api.operate.mirror", struct{}{})
	tab := browser.Open(page + "/tap/words?edge=split%3Ecount")
	tab.Until(`location.search === "?edge=split%3Ecount&sample=100"`) // for 1,000 a second
	tab.Go(page + "/tap/words?edge=split%3Ecount&sample=2")
	tab.Until(`document.querySelector(".empty")`)
	stop := make(chan struct{})
	poured := make(chan struct{})
	go func() {
		defer close(poured)
		for tick := time.NewTicker(50 * time.Millisecond); ; {
			select {
			case <-stop:
				tick.Stop()
				return
			case <-tick.C:
				_ = c.Conn().Publish(fmt.Sprintf("askback.%s.data.split.0.count.1", standin.Instance), standin.Frame(t, 4711, 3, 5))
			}
		}
	}()
	tab.Until(`[...document.querySelectorAll(".tuples tr")].some(row => row.innerText.replace(/\s+/g, " ").trim() === "split.0>count.1#4 word<4> 3") &&
		document.querySelector(".tuples thead").innerText.includes("word")`)
	close(stop)
	<-poured
	tab.Shoot("tuples")
	tab.Audit()
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
}

// The hottest keys of an operator are shown as text when they are asked for, with the tasks that they burden.
func TestHotKeys(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	c, page := staged(t)
	c.AnswerEach("askback.api.operate.keys", func() any {
		return cluster.KeysReply{Sampled: 200, Keys: []cluster.HotKey{{Text: hostile, Tuples: 50}}}
	})
	tab := browser.Open(page + "/topology/words/lines") // reads nothing
	tab.Until(`![...document.querySelectorAll("main a")].some(a => a.textContent === "Hottest keys")`)
	tab.Go(page + "/topology/words/count")
	tab.Eval(`[...document.querySelectorAll("main a")].find(a => a.textContent === "Hottest keys").click()`, nil)
	tab.Until(`document.querySelector("#hot tbody tr")?.innerText.includes("<script>window.ran=1</script>") && document.querySelector("#hot tbody tr").innerText.includes("25 %")`)
	var ran bool
	if tab.Eval(`window.ran !== undefined`, &ran); ran {
		t.Error("a key runs script")
	}
	tab.Shoot("keys")
	tab.Audit()
	if all := tab.Complaints(); len(all) > 0 {
		t.Errorf("the page complains: %s", strings.Join(all, "\n"))
	}
}

// The lines of several workers are in the order of time, whichever comes first.
func TestOutputByTime(t *testing.T) {
	c, page := staged(t)
	line := func(second int) string {
		return fmt.Sprintf(`{"level":"info","ts":"2026-01-02T03:04:%02dZ","msg":"of second %d"}`, second, second)
	}
	c.Output("host-1", line(1), line(4), "a stack without a time", line(7))
	c.Output("host-2", line(2), line(5))
	want := []string{"of second 1", "of second 2", "of second 4", "a stack without a time", "of second 5", "of second 7"}
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		r, err := http.Get(page + "/logs/words")
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		rest, found := string(body), 0
		for _, text := range want {
			if _, after, is := strings.Cut(rest, text); is {
				rest, found = after, found+1
			}
		}
		if found == len(want) {
			break
		}
		if time.Since(began) > 20*time.Second {
			t.Fatalf("%q are not in this order in\n%s", want, body)
		}
	}
}
