//go:build unix

package jobs

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/s3test"
)

// loop is the job by hand, with the same libraries and no guarantee. It rolls after about as many rows.
func (j lakeJob) loop(ctx context.Context) error {
	type row struct {
		ID       int64     `json:"id" parquet:"id"`
		At       time.Time `json:"at" parquet:"at,timestamp(microsecond)"`
		Shop     string    `json:"shop" parquet:"shop"`
		Customer string    `json:"customer" parquet:"customer"`
		Item     string    `json:"item" parquet:"item"`
		Cents    int64     `json:"cents" parquet:"cents"`
	}
	type folder struct {
		file   bytes.Buffer
		writer *parquetgo.GenericWriter[row]
		rows   []row
	}
	found, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		return err
	}
	store := awss3.NewFromConfig(found, func(o *awss3.Options) {
		o.UsePathStyle, o.RequestChecksumCalculation = true, aws.RequestChecksumCalculationWhenRequired
	})
	consumer, err := kgo.NewClient(kgo.SeedBrokers(j.Broker), kgo.ConsumeTopics(j.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer consumer.Close()
	decoder, err := format.JSON[row]().NewDecoder() // so that the two differ in all but the decoder
	if err != nil {
		return err
	}
	folders := map[int64]*folder{}
	for read, rolled := 0, 0; read < j.Records; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			var o row
			if err := decoder.Decode(ctx, r.Value, &o); err != nil {
				return err
			}
			hour := o.At.Unix() / 3600
			f := folders[hour]
			if f == nil {
				f = new(folder)
				f.writer, folders[hour] = parquetgo.NewGenericWriter[row](&f.file, parquetgo.Compression(&parquetgo.Snappy)), f
			}
			f.rows, read = append(f.rows, o), read+1
		}
		roll := read-rolled >= 1_500_000 || read == j.Records
		for hour, f := range folders {
			_, err := f.writer.Write(f.rows)
			if f.rows = f.rows[:0]; err == nil && roll {
				if err = f.writer.Close(); err == nil {
					key := fmt.Sprintf("orders/%s/part-%d.parquet", time.Unix(hour*3600, 0).UTC().Format(hourly), read)
					_, err = store.PutObject(ctx, &awss3.PutObjectInput{Bucket: &j.Bucket, Key: &key, Body: bytes.NewReader(f.file.Bytes())})
				}
				delete(folders, hour)
				rolled = read
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// BenchmarkLake runs the loop and Askback in turns, each as a process, from its start to its end.
//
//	go test ./internal/tests/jobs -run - -bench Lake -benchtime 3x
func BenchmarkLake(b *testing.B) {
	const records = 6_000_000
	store, broker := s3test.Start(b), kafkatest.Real(b, kafkatest.Options{})
	for _, folders := range []int{1, 100} {
		b.Run(fmt.Sprint("folders=", folders), func(b *testing.B) {
			topic, _ := fill(broker, records, folders)
			figures := map[string][]float64{}
			for b.Loop() {
				var loop float64
				for tasks, name := range []string{"loop", "1-task", "2-tasks"} {
					j := lakeJob{Broker: broker.Addr, Topic: topic, Bucket: store.NewBucket(b), Dir: filepath.Join(b.TempDir(), "log"),
						Records: records, Tasks: tasks, RollEvery: time.Minute, Loop: tasks == 0}
					m := measure(b, store, j)
					if j.Loop {
						loop = m["s"]
					} else {
						m["x-loop"] = loop / m["s"]
					}
					for unit, v := range m {
						figures[name+"-"+unit] = append(figures[name+"-"+unit], v)
					}
				}
			}
			for unit, all := range figures {
				b.ReportMetric(rig.Median(all), unit)
			}
		})
	}
}

// BenchmarkSteady counts the objects of a stream that takes a little over three minutes: two tasks, three folders, and the default roll.
func BenchmarkSteady(b *testing.B) {
	const records, tasks, folders = 400_000, 2, 3
	store, broker := s3test.Start(b), kafkatest.Real(b, kafkatest.Options{})
	topic, _ := fill(broker, records, folders)
	for b.Loop() {
		m := measure(b, store, lakeJob{Broker: broker.Addr, Topic: topic, Bucket: store.NewBucket(b), Dir: filepath.Join(b.TempDir(), "log"),
			Records: records, Tasks: tasks, RollEvery: time.Minute, Pause: 100 * time.Millisecond})
		b.ReportMetric(m["s"]/60, "minutes")
		b.ReportMetric(m["objects"]/tasks/folders, "objects/task/folder")
	}
}

func measure(b *testing.B, store *s3test.Store, j lakeJob) map[string]float64 {
	cmd, said := j.command(b, store.URL)
	began := time.Now()
	if err := cmd.Run(); err != nil {
		b.Fatalf("%v\n%s", err, said)
	}
	took, dir := time.Since(began), b.TempDir()
	var peak float64
	if _, err := fmt.Sscan(said.String()[strings.LastIndex(said.String(), "peak ")+5:], &peak); err != nil {
		b.Fatal(said)
	}
	objects := download(b, store, j.Bucket, dir)
	if got := pydata.Query(b, "SELECT count(*), count(DISTINCT id) FROM read_parquet(?)", dir+"/**/*.parquet")[0]; got[0] != fmt.Sprint(j.Records) || got[1] != got[0] {
		b.Fatalf("rows and ids are %v, want %d", got, j.Records)
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return map[string]float64{"s": took.Seconds(), "cpu-ns/row": float64(cpu) / float64(j.Records), "MiB": peak / (1 << 20), "objects": float64(objects)}
}
