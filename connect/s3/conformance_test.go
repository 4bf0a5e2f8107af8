package s3_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// A place is an empty bucket behind a proxy.
type place struct {
	*s3test.Store
	t      testing.TB
	front  *s3test.Front
	bucket string
}

// places returns a function that makes them. The store starts with the first, since a child process of connecttest needs none.
func places(of testing.TB) func(testing.TB) *place {
	var store *s3test.Store
	s3test.Setenv(of, "http://127.0.0.1:1")
	return func(t testing.TB) *place {
		if store == nil {
			store = s3test.Start(of)
		}
		return &place{store, t, store.Front(t), store.NewBucket(t)}
	}
}

// A placer makes places.
type placer = func(testing.TB) *place

func (p *place) config() s3.Config    { return s3.Config{Endpoint: p.front.URL} }
func (p *place) at(key string) string { return "s3://" + p.bucket + "/" + key }

// published returns the keys below out/ that a query engine would read.
func (p *place) published() (keys []string) {
	for _, key := range p.Keys(p.t, p.bucket, "out/") {
		if !strings.HasPrefix(key, "out/_") {
			keys = append(keys, key)
		}
	}
	return keys
}

func (p *place) lines() (all []string) {
	for _, key := range p.published() {
		all = append(all, strings.Fields(string(p.Get(p.t, p.bucket, key)))...)
	}
	return all
}

func (p *place) remove(prefix string) {
	for _, key := range p.Keys(p.t, p.bucket, prefix) {
		p.Delete(p.t, p.bucket, key)
	}
}

func (p *place) outside() connecttest.Outside {
	address := p.front.URL + " " + p.bucket + " "
	return connecttest.Outside{
		Address:  address + s3test.Secret,
		Down:     func() { p.front.Set(s3test.Down) },
		Up:       func() { p.front.Set(nil) },
		BadLogin: func() (string, string) { return address + "not-the-secret", "not-the-secret" },
	}
}

func parse(address, key string) (s3.Config, string) {
	f := strings.Fields(address)
	return s3.Config{Endpoint: f[0], Credentials: credentials.NewStaticCredentialsProvider(s3test.Key, f[2], "")}, "s3://" + f[1] + "/" + key
}

// One store serves all tests, since SeaweedFS takes no write in its first 15 seconds. TestLakeKills kills it.
func TestWithStore(t *testing.T) {
	suite.System(t)
	newPlace := places(t)
	t.Run("sink", func(t *testing.T) { sinkConformance(t, newPlace) })
	t.Run("read", func(t *testing.T) { sourceConformance(t, newPlace, false) })
	t.Run("watch", func(t *testing.T) { sourceConformance(t, newPlace, true) })
	for name, test := range map[string]func(*testing.T, *place){
		"rolls by time": rollsByTime, "rolls by size": rollsBySize, "drain publishes": drainPublishes, "lost answers": lostAnswers,
		"no conditions": noConditions, "lost chunk": lostChunk, "lost head": lostHead, "staging put back": stagingPutBack,
		"leftovers": leftovers, "stored": storedStaging, "routine drains": routineDrains, "names keep order": namesKeepOrder,
		"slow publishing": slowPublishing, "new prefix": newPrefix, "own output": ownOutput, "damaged upload": damagedUpload, "fewer tasks": fewerTasks,
		"repeated object": repeatedObject, "left staged": leftStaged, "other replay": otherReplay,
		"formats": formats, "selection": selection, "damaged object": damagedObject, "replaced object": replacedObject,
		"released job": releasedJob, "chosen staging": chosenStaging, "readers": realReaders,
		"beyond the limit": beyondTheLimit, "takes away": takesAway, "leaps": leapsOverFolders,
		"copies once": copiesOnce,
	} {
		t.Run(name, func(t *testing.T) { test(t, newPlace(t)) })
	}
}

func sinkConformance(t *testing.T, newPlace placer) {
	connecttest.Sink[string]{
		New: func(t *testing.T) connecttest.Outside {
			p := newPlace(t)
			o := p.outside()
			o.Read = p.lines
			o.Damage = map[string]func(){"emptied": func() { p.remove("") },
				"staging removed": func() { p.remove("_askback/") }}
			return o
		},
		Open: func(_ *testing.T, address string) stream.Sink[string] {
			c, prefix := parse(address, "out")
			return s3.Write(c, format.Text(), prefix, s3.Patience(20*time.Millisecond, time.Hour),
				s3.RollEvery(100*time.Millisecond), s3.Roll(40_000))
		},
		Value:   func(record string) string { return record },
		Bad:     func() string { return "two\nlines" },
		Ordered: true,
	}.Test(t)
}

func gzipped(text string) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	must.Get(z.Write([]byte(text)))
	_ = z.Close() // into memory
	return b.Bytes()
}

// Half of the objects are compressed. Spaces make all longer than the source's buffer, so that it must seek.
func sourceConformance(t *testing.T, newPlace placer, watch bool) {
	connecttest.Source[string]{
		New: func(t *testing.T) connecttest.Outside {
			p, objects := newPlace(t), 0
			put := func(partition int, text string) {
				content := []byte(text)
				if objects++; partition%2 == 1 {
					content = gzipped(text)
				}
				p.Put(t, p.bucket, fmt.Sprintf("in/%06d-of-%d", objects, partition), content)
			}
			o := p.outside()
			o.Append = func(partition int, records []string) {
				put(partition, `"`+strings.Join(records, `"`+strings.Repeat(" ", 300)+"\n\"")+"\"\n")
			}
			o.AppendBad = func(partition int) { put(partition, "7\n") }
			o.Damage = map[string]func(){"removed": func() { p.remove("in/") }, "rewritten": func() {
				for _, key := range p.Keys(t, p.bucket, "in/") {
					p.Put(t, p.bucket, key, []byte("\"other\"\n"))
				}
			}}
			return o
		},
		Open: func(_ *testing.T, address string) stream.Source[string] {
			c, prefix := parse(address, "in")
			if watch {
				return s3.Watch(c, format.JSON[string](), prefix).Every(time.Millisecond)
			}
			return s3.Read(c, format.JSON[string](), prefix)
		},
		Text: func(record string) string { return record },
		Live: watch,
	}.Test(t)
}
