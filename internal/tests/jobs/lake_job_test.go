//go:build unix

package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
)

// jobVariable makes the test binary run a job, which it has as JSON.
const jobVariable = "LAKE_JOB"

// profilesVariable may name a directory for a CPU profile of each job.
const profilesVariable = "LAKE_PROFILES"

func init() {
	roles[jobVariable] = runLakeJob
	runTests = func(m *testing.M) int { return kafkatest.Sharing{M: m}.Run() }
}

func runLakeJob() {
	text := os.Getenv(jobVariable)
	var j lakeJob
	err := json.Unmarshal([]byte(text), &j)
	if dir := os.Getenv(profilesVariable); dir != "" {
		must.Get(0, pprof.StartCPUProfile(must.Get(os.Create(filepath.Join(dir, j.Bucket+".pprof")))))
		defer pprof.StopCPUProfile()
	}
	if err == nil && j.Loop {
		err = j.loop(context.Background())
	} else if err == nil {
		err = j.run(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("peak", rig.Peak())
}

type order struct {
	ID       int64     `json:"id" parquet:"id"`
	At       time.Time `json:"at" parquet:"at"`
	Shop     string    `json:"shop" parquet:"shop"`
	Customer string    `json:"customer" parquet:"customer"`
	Item     string    `json:"item" parquet:"item"`
	Cents    int64     `json:"cents" parquet:"cents"`
}

const (
	lakePartitions = 4
	hourly         = "dt=2006-01-02/hour=15"
)

// fill returns a topic with the orders 0 to n-1, whose times are scattered over some hours. A shop has one partition.
func fill(b *kafkatest.Broker, n, hours int) (topic string, cents int64) {
	topic, chance := b.Topic(lakePartitions), rand.New(rand.NewPCG(1, 2))
	var records []*kgo.Record
	for id := range n {
		shop := chance.IntN(1000)
		o := order{int64(id), time.UnixMilli(1767225600000 + chance.Int64N(int64(hours)*3600_000)).UTC(), fmt.Sprint("shop-", shop),
			fmt.Sprintf("customer-%d@example.com", chance.IntN(1e6)), fmt.Sprint("catalogue/kitchen/article-", chance.IntN(50_000)), chance.Int64N(50_000)}
		cents += o.Cents
		if records = append(records, &kgo.Record{Topic: topic, Partition: int32(shop % lakePartitions), Value: must.Get(json.Marshal(o))}); len(records) == 50_000 || id == n-1 {
			b.Produce(records...)
			records = nil
		}
	}
	return topic, cents
}

// A lakeJob copies a topic to s3://BUCKET/orders, and ends.
type lakeJob struct {
	Broker, Topic, Bucket, Dir string
	Records, Tasks             int
	RollEvery                  time.Duration
	Pause                      time.Duration // of each task, after about 100 orders
	Loop                       bool          // without Askback
}

func (j lakeJob) run(ctx context.Context) error {
	t := stream.New("lake")
	orders := stream.From(t, "orders", kafka.Source(kafka.Config{Brokers: []string{j.Broker}}, format.JSON[order](), j.Topic).Bounded()).Parallel(j.Tasks)
	if j.Pause > 0 {
		orders = stream.Map(orders, "pace", func(o order) order {
			if o.ID%100 == 0 {
				time.Sleep(j.Pause)
			}
			return o
		})
	}
	stream.To(orders, "lake", s3.Write(s3.Config{}, parquet.Format[order](), "s3://"+j.Bucket+"/orders",
		s3.FolderByTime(hourly, time.UTC, func(o order) time.Time { return o.At }), s3.RollEvery(j.RollEvery))).Parallel(j.Tasks)
	_, err := askback.Run(ctx, t, askback.WithDir(j.Dir))
	return err
}

// command returns the process of a job, and what it will print.
func (j lakeJob) command(t testing.TB, endpoint string) (*exec.Cmd, *bytes.Buffer) {
	cmd, said := exec.CommandContext(t.Context(), must.Get(os.Executable())), new(bytes.Buffer)
	cmd.Env = append(append(os.Environ(), s3test.Env(endpoint)...), jobVariable+"="+string(must.Get(json.Marshal(j))), "TMPDIR="+filepath.Dir(j.Dir))
	cmd.Stdout, cmd.Stderr = said, said
	return cmd, said
}

// download copies what a job has published to a directory, since DuckDB's wheel cannot reach S3. It returns the number of objects.
func download(t testing.TB, store *s3test.Store, bucket, dir string) (objects int) {
	for _, key := range store.Keys(t, bucket, "") {
		if staged, is := strings.CutPrefix(key, "_askback/orders/_jobs/lake/lake/"); is {
			if strings.Contains(staged, "/") {
				t.Errorf("%s: the chunk %s is left", bucket, key)
			}
			continue
		}
		path := filepath.Join(dir, key)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o777))
		must.Do(t, os.WriteFile(path, store.Get(t, bucket, key), 0o666))
		objects++
	}
	return objects
}
