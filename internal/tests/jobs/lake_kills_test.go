//go:build unix

package jobs

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
)

// Jobs are killed at random requests, before or after the store has done them. Three run side by side,
// and the store is killed once while all of them work. The nightly run has ten such rounds.
func TestLakeKills(t *testing.T) {
	suite.System(t)
	const records, together = 40_000, 3
	seed := rand.Uint64()
	t.Log("seed", seed)
	store, broker := s3test.Start(t), kafkatest.Real(t, kafkatest.Options{})
	topic, cents := fill(broker, records, 5)
	for round := range nightly.Pick(1, 10) {
		var jobs []lakeJob
		var running sync.WaitGroup
		working, killed := make(chan struct{}, together), make(chan struct{})
		for i := range together {
			j := lakeJob{Broker: broker.Addr, Topic: topic, Bucket: store.NewBucket(t), Dir: filepath.Join(t.TempDir(), "log"),
				Tasks: 1 + i, RollEvery: time.Second, Pause: time.Duration(1+i) * 20 * time.Millisecond}
			jobs = append(jobs, j)
			v := lakeVictim{j, store.Front(t), rand.New(rand.NewPCG(seed, uint64(round*together+i))), sync.OnceFunc(func() { working <- struct{}{} }), killed}
			running.Go(func() { v.suffer(t) })
		}
		for range together {
			<-working
		}
		close(killed)
		time.Sleep(rand.N(5 * time.Millisecond)) // into the requests that were held
		store.Kill()
		store.Again()
		running.Wait()
		for _, j := range jobs {
			dir := t.TempDir()
			objects := download(t, store, j.Bucket, dir)
			// A task's parts are numbered in its order, and the ids of a shop rise.
			got := pydata.Query(t, `SELECT count(*), count(DISTINCT id), sum(cents), count_if(dt != "at"::DATE OR hour::INT != hour("at")), count_if(before > id)
				FROM (SELECT *, lag(id) OVER (PARTITION BY shop, dt, hour ORDER BY filename, file_row_number) AS before
					FROM read_parquet(?, hive_partitioning = true, filename = true, file_row_number = true))`, dir+"/**/*.parquet")[0]
			if want := []string{fmt.Sprint(records), fmt.Sprint(records), fmt.Sprint(cents), "0", "0"}; !slices.Equal(got, want) {
				t.Errorf("%s: rows, ids, cents, rows in a wrong folder and rows out of order are %v, want %v", j.Bucket, got, want)
			}
			if open := store.Uploads(t, j.Bucket); len(open) > 0 {
				t.Errorf("%s: open uploads: %v", j.Bucket, open)
			}
			t.Logf("%s: %d tasks, %d objects", j.Bucket, j.Tasks, objects)
		}
	}
}

type lakeVictim struct {
	lakeJob
	front   *s3test.Front
	chance  *rand.Rand
	working func()        // it holds a request for the kill of the store
	killed  chan struct{} // is closed just before that
}

// suffer runs the job until it ends, and kills it up to six times. Its second start meets the kill of the store.
func (v lakeVictim) suffer(t *testing.T) {
	defer v.working()
	for start := 1; ; start++ {
		cmd, said := v.command(t, v.front.URL)
		var writes atomic.Int32
		var struck atomic.Bool
		last, done, started := int32(6+v.chance.IntN(8*v.Tasks)), v.chance.IntN(2) == 0, make(chan struct{})
		v.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method == http.MethodGet || start > 6 {
				store.ServeHTTP(w, r)
				return
			}
			switch n := writes.Add(1); {
			case start == 2 && n == last:
				v.working()
				<-v.killed
			case start != 2 && n == last, n == 5*last:
				if <-started; done {
					store.ServeHTTP(httptest.NewRecorder(), r)
				}
				struck.Store(true)
				_ = cmd.Process.Kill() // it may have ended
				panic(http.ErrAbortHandler)
			}
			store.ServeHTTP(w, r)
		})
		err := cmd.Start()
		if close(started); err == nil {
			err = cmd.Wait()
		}
		switch {
		case err != nil && struck.Load():
			continue
		case err != nil:
			t.Errorf("%s, start %d: %v\n%s", v.Bucket, start, err, said)
		case start < 2:
			t.Errorf("%s has ended before its first kill", v.Bucket)
		default:
			t.Logf("%s: %d kills", v.Bucket, start-1)
		}
		return
	}
}
