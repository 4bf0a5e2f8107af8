package savepoint

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
)

func TestLargeStateCannotBeDormant(t *testing.T) {
	for size, refused := range map[int64]bool{MaxDormant: false, 2 * MaxDormant: true} {
		was := &Manifest{Steps: []Step{{Name: "gone", Tasks: 1, Bytes: size, Tables: []Table{{Name: "results"}}}}}
		err := Compare(was, nil, Choices{}).Err()
		if strings.Contains(fmt.Sprint(err), "it has 512 MiB, and at most 256 MiB can stay dormant") != refused {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

// Releases that know no dormant state refuse a step with Stuck.
func TestDormantStepIsStoredAsStuck(t *testing.T) {
	m := &Manifest{Steps: []Step{{Name: "gone", Tasks: 1, DormantSince: time.Now()}}}
	var r Reader
	NewWriter(m, Options{Task: "a.0", Tasks: 1, Put: func(block []byte) {
		if !bytes.Contains(block, []byte(`"stuck":"it is dormant`)) {
			t.Errorf("a note without the guard: %q", block)
		}
		must.Do(t, r.Add(block))
	}}).End(m)
	if s := r.Manifest.Step("gone"); !s.IsDormant() || s.Stuck != "" {
		t.Errorf("it is read as %+v", s)
	}
}
