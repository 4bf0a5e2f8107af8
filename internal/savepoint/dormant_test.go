package savepoint

import (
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

// Format 8 stored a reason with each dormant step, so that earlier releases would reject it.
func TestDormantStepOfFormat8IsNotStuck(t *testing.T) {
	const reason = "it is dormant, which needs a later release of Askback"
	m := &Manifest{Steps: []Step{{Name: "gone", Tasks: 1, DormantSince: time.Now(), Stuck: reason}}}
	var r Reader
	NewWriter(m, Options{Task: "a.0", Tasks: 1, Put: func(block []byte) { must.Do(t, r.Add(block)) }}).End(m)
	if s := r.Manifest.Step("gone"); !s.IsDormant() || s.Stuck != "" {
		t.Errorf("it is read as %+v", s)
	}
}
