package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
)

func TestVersionCoversOnlyWhetherStateIsOnDisk(t *testing.T) {
	version := func(b *Builder) uint64 { return must.Get(b.Build()).Version }
	memory, small := version(relays("t")), version(relays("t").OnDisk(disk.New(16<<20)))
	if memory == small {
		t.Error("the version does not depend on OnDisk")
	}
	if version(relays("t").OnDisk(disk.New(1<<30))) != small || version(relays("t").Standby()) != memory {
		t.Error("the version depends on the disk's memory, or on Standby")
	}
}

func TestKeepingRejected(t *testing.T) {
	for want, c := range map[string]struct {
		keeping
		strategy bolt.Strategy
	}{
		"an empty state.Disk":  {keeping: keeping{disk: new(state.Disk)}},
		"512 bytes of memory":  {keeping: keeping{disk: disk.New(512)}},
		"no log to follow":     {keeping{standby: true}, bolt.Strategy{Name: "acker"}},
		"rolls all tasks back": {keeping{standby: true}, bolt.Strategy{Name: "barrier", Snapshots: true, RollsBack: true}},
	} {
		whole, one := relays("t"), relays("t")
		whole.Bolt("own", noop).Shuffle("in")
		whole.keeping, one.Bolt("own", noop).Shuffle("in").keeping = c.keeping, c.keeping
		for _, b := range []*Builder{whole, one} {
			if _, err := b.BuildWith(nil, c.strategy); strings.Count(fmt.Sprint(err), want) != 1 {
				t.Errorf("%v\nwant %q once", err, want)
			}
		}
	}
}
