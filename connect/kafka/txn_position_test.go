package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyAPositionBehindTheCommittedOneHangs(t *testing.T) {
	s := positionSearch{undecided: map[int64]*kgo.Record{7: {Offset: 2}}}
	if r := s.open(); r == nil {
		t.Error("the only position has no marker, and does not hang")
	}
	s.committed = &kgo.Record{Offset: 4}
	if r := s.open(); r != nil {
		t.Errorf("the position at %d hangs, although a later one is committed", r.Offset)
	}
	s.undecided[8], s.undecided[9] = &kgo.Record{Offset: 6}, &kgo.Record{Offset: 5}
	if r := s.open(); r == nil || r.Offset != 6 {
		t.Errorf("got %v, want the position at 6", r)
	}
}
