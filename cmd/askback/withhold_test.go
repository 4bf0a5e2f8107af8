package main

import (
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// keepsTupleFrom lets a topology fail at a tuple, which only the role operate may see.
func keepsTupleFrom(view, operate user, program, nimbus string) {
	t := view.t
	cause := "two thousand"
	submit := func(name, until string, command ...string) {
		user{t, []string{"--", name}}.do(append([]string{"submit", program, "--name", name}, operate.args...)...)
		var got string
		var err error
		shown := func() bool {
			got, err = operate.try(command...)
			return strings.Contains(got, until)
		}
		if !suite.Eventually(50*time.Millisecond, shown) {
			t.Fatalf("%q does not show %q: %v\n%s", command, until, err, got)
		}
	}
	submit("bad", "failed: operator", "explain", "bad")
	withheld := func(what, got string) {
		if strings.Contains(got, cause) || !strings.Contains(got, withhold.Note) {
			t.Errorf("%s shows:\n%s", what, got)
		}
	}
	for _, command := range []string{"list --json", "describe bad", "describe bad --json", "explain bad", "explain bad --json"} {
		if got := operate.do(strings.Fields(command)...); !strings.Contains(got, cause) {
			t.Errorf("%s shows to the role operate:\n%s", command, got)
		}
		withheld(command, view.do(strings.Fields(command)...))
	}
	defer http.DefaultClient.CloseIdleConnections()
	answer := must.Get(http.Get(nimbus + "/readyz"))
	defer answer.Body.Close()
	withheld("/readyz", string(must.Get(io.ReadAll(answer.Body))))
	operate.do("kill", "bad", "--wait", "0s")

	cause = "a round number" // of tuples that are dropped
	submit("losses", cause, "logs", "losses")
	withheld("logs", view.do("logs", "losses"))
	operate.do("kill", "losses", "--wait", "0s")
}
