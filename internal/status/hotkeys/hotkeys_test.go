package hotkeys_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/askback/askback/internal/status/hotkeys"
)

// The frequent keys are found among a million others, and are not overestimated; without frequent keys there are none.
func TestSample(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var skewed, even hotkeys.Sample
		for range 20_000 {
			other := fmt.Sprint(random.IntN(1_000_000))
			even.Add(other)
			switch n := random.IntN(100); {
			case n < 40:
				skewed.Add("the")
			case n < 50:
				skewed.Add("of")
			default:
				skewed.Add(other)
			}
		}
		keys, of := skewed.Top(5)
		if len(keys) != 2 || keys[0].Text != "the" || keys[1].Text != "of" || of < 2000 {
			t.Fatalf("seed %d: %v of %d", seed, keys, of)
		}
		if share := float64(keys[0].Tuples) / float64(of); share < 0.35 || share > 0.45 {
			t.Errorf("seed %d: share %v, want 0.4", seed, share)
		}
		if keys, _ := even.Top(5); len(keys) != 0 {
			t.Errorf("seed %d: %v among equally rare keys", seed, keys)
		}
	}
}

// What was frequent long ago gives way to what is frequent now.
func TestSampleAges(t *testing.T) {
	var s hotkeys.Sample
	for i := range 60_000 {
		s.Add([]string{"old", "new"}[i/30_000])
	}
	if keys, of := s.Top(5); len(keys) != 1 || keys[0].Text != "new" || keys[0].Tuples > of {
		t.Errorf("%v of %d", keys, of)
	}
}

// Long keys are shortened between characters, and not mixed up.
func TestLongKeys(t *testing.T) {
	var s hotkeys.Sample
	long := strings.Repeat("é", 500)
	for range 10 {
		s.Add("x" + long + "a")
		s.Add("x" + long + "b")
	}
	want := "x" + long[:62] + "… (1002 bytes)"
	if keys, _ := s.Top(5); len(keys) != 2 || keys[0].Text != want || keys[1].Text != want || keys[0].Tuples != 10 {
		t.Errorf("%v", keys)
	}
}
