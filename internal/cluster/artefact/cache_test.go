package artefact

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/must"
)

// Workers that start together do not queue for a check each, and none relies on a check that has begun before it came.
func TestFetchesShareACheck(t *testing.T) {
	a := cluster.Artefact{SHA256: strings.Repeat("a", 64), Size: 1}
	c := must.Get(NewCache(t.TempDir(), nil, "askback"))
	path := filepath.Join(c.dir, a.SHA256)
	must.Do(t, os.WriteFile(path, []byte{1}, 0o600))
	must.Do(t, os.Chmod(path, executable))
	c.sum = func(string) (string, int64, error) { time.Sleep(time.Second); return a.SHA256, a.Size, nil }
	synctest.Test(t, func(t *testing.T) {
		var workers sync.WaitGroup
		for i := range 40 {
			workers.Go(func() {
				began := time.Now()
				got, err := c.Fetch(t.Context(), a)
				if took := time.Since(began); got != path || err != nil || took < time.Second || took > 2*time.Second {
					t.Errorf("worker %d has %q after %v, and the error %v", i, got, took, err)
				}
			})
			time.Sleep(130 * time.Millisecond)
		}
		workers.Wait()
	})
}
