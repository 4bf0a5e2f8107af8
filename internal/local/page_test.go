package local_test

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// The page counts the values of a program without the watermarks between them, also in tasks that
// were restored, and shows the state of each step.
func TestPageCountsValues(t *testing.T) {
	suite.System(t)
	st := stream.New("timed")
	numbers := stream.From(st, "numbers", stream.Generate(1<<40, func(i int64) int64 { return i }).Rate(3000))
	timed := stream.AssignTime(numbers, "clock", func(i int64) time.Time { return time.Unix(i, 0) }, 0)
	first := stream.Filter(timed, "first", func(i int64) bool { return i < 3000 }) // then only watermarks follow
	stream.KeyBy(first, func(i int64) int64 { return i % 7 }).Count("count").Parallel(2)
	var h askback.Health
	server := httptest.NewServer(h.Page())
	defer server.Close()
	home := server.URL + "/" + h.PageKey()
	ctx, stop := context.WithCancel(t.Context())
	running, ended := make(chan *faults.Controller, 1), make(chan error, 1)
	defer stop()
	go func() {
		_, err := askback.Run(ctx, st, askback.WithHealth(&h), faults.Control(func(c *faults.Controller) { running <- c }))
		ended <- err
	}()
	// until waits until the cells with numbers in a row of a page are as wanted.
	until := func(query, row string, wanted func(cells []string) bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
			answer, err := server.Client().Get(home + "/topology/timed" + query)
			must.Do(t, err)
			page, err := io.ReadAll(answer.Body)
			must.Do(t, err)
			must.Do(t, answer.Body.Close())
			var cells []string
			for _, m := range regexp.MustCompile(`<td class="n">(.*?)</td>`).FindAllSubmatch(regexp.MustCompile(`(?s)<tr id="`+row+`".*?</tr>`).Find(page), -1) {
				cells = append(cells, string(m[1]))
			}
			if len(cells) > 0 && wanted(cells) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("row %s has %q:\n%s", row, cells, page)
			}
		}
	}
	var run *faults.Controller
	select {
	case run = <-running:
	case err := <-ended:
		t.Fatal(err)
	}
	until("?tab=state", "state-count-count", func(cells []string) bool { return cells[0] == "7" })
	run.Kill(msgid.Alias{Operator: "numbers"})
	run.Kill(msgid.Alias{Operator: "count", Index: 1})
	until("", "operator-numbers", func(cells []string) bool { // it reads on, and its filter passes nothing
		return cells[1] != "0/s" && strings.HasSuffix(cells[1], "/s") && slices.Equal(cells[2:5], []string{"0", "3,000", "1"})
	})
	until("", "operator-count", func(cells []string) bool { return cells[1] == "0/s" && cells[2] == "3,000" && cells[4] == "1" })
	if stop(); !errors.Is(<-ended, context.Canceled) {
		t.Error("the run has ended by itself")
	}
}
