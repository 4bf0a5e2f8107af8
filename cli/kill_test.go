package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// unsized hides the Progress of a spout.
type unsized struct {
	spout.Spout
	spout.Opener
}

func TestKillWarnsIfItTestsNoState(t *testing.T) {
	sized := spout.Slice(1, 2, 3, 4, 5, 6)
	hidden := spout.Func(func() spout.Spout {
		s := sized.New()
		return unsized{s, s.(spout.Opener)}
	})
	for warns, source := range map[bool]spout.Source{false: sized, true: hidden} {
		b := topology.New("kills")
		b.Spout("numbers", source).Fields("n")
		b.Bolt("out", bolt.NewCollector().New).Global("numbers")
		p := Program{Build: func([]string) (topology.Topology, error) { return b, nil }}
		var stderr strings.Builder
		status := p.main(t.Context(), []string{"--kill", "2", "--seed", "1"}, io.Discard, &stderr)
		if status != 0 || strings.Contains(stderr.String(), "before the first tuple") != warns {
			t.Errorf("exit status %d; want a warning: %v\n%s", status, warns, &stderr)
		}
	}
}

func TestSubmitSaysWhereFlagsOfTheJobGo(t *testing.T) {
	err := new(Program).submit(t.Context(), []string{"--strategy", "ack"}, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "after --") {
		t.Errorf("the error is %v", err)
	}
}
