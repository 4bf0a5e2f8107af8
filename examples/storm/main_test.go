package main

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
)

func TestExactUnderKills(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	for _, transport := range []askback.Transport{askback.Memory, askback.NATS} {
		t.Run(string(transport), func(t *testing.T) {
			var output strings.Builder
			job := build(1500, &output)
			run, err := askback.Run(t.Context(), job, faults.Kill(8, seed), askback.WithTransport(transport))
			must.Do(t, err)
			if run.Kills != 8 {
				t.Errorf("%d tasks were killed, want 8", run.Kills)
			}
			const want = "counts: be=3000 not=1500 or=1500 to=3000\n"
			if output.String() != want {
				t.Errorf("the output is %q, want %q", &output, want)
			}
		})
	}
}
