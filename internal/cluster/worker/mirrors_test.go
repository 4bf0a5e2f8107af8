package worker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

func TestMirrorEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m mirrors
		split, count := msgid.Alias{Operator: "split", Index: 1}, msgid.Alias{Operator: "count", Index: 2}
		for range 3 {
			m.renew("split", "count")
			if time.Sleep(cluster.MirrorFor - time.Millisecond); !m.wanted(split, count) {
				t.Error("a mirror has ended early")
			}
		}
		if time.Sleep(time.Millisecond); m.wanted(split, count) {
			t.Error("a mirror lasts without its tap")
		}
	})
}
