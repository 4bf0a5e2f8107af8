//go:build unix

package jobs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// stuck runs a topology until it fails or reports a problem with all the texts.
func (j *job) stuck(top *stream.Topology, texts ...string) {
	j.Helper()
	ctx, cancel := context.WithTimeout(j.Context(), time.Minute)
	defer cancel()
	var told atomic.Bool
	hear := func(said string) {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
			told.Store(true)
			cancel()
		}
	}
	options, _ := j.begin()
	_, err := askback.Run(ctx, top, append(options, askback.OnProgress(func(p askback.Progress) {
		for _, problem := range p.Problems() {
			hear(problem.Text)
		}
	}))...)
	if hear(fmt.Sprint(err)); !told.Load() {
		j.Fatalf("want %q, got %v", texts, err)
	}
}

// A lossy input loses all that it has. Its source accepts that of unread records if it is so declared.
type lossy struct {
	source func(declared bool) stream.Source[string]
	put    func(value string)
	lose   func()
}

// lossyInputs are named after their declaration.
var lossyInputs = map[string]func(*testing.T) lossy{
	"AllowGaps": func(t *testing.T) lossy {
		nc, js := natstest.MakeStream(t, serveJetStream(t, 1<<30), "IN")
		t.Cleanup(nc.Close)
		return lossy{
			func(declared bool) stream.Source[string] {
				s := jetstream.Messages(nc, "IN")
				if declared {
					s.AllowGaps()
				}
				return jetstream.Read(s, format.Text())
			},
			func(value string) { must.Get(js.Publish(t.Context(), "IN", []byte(value))) },
			func() { must.Do(t, must.Get(js.Stream(t.Context(), "IN")).Purge(t.Context())) },
		}
	},
	"AcceptLoss": func(t *testing.T) lossy {
		b := kafkatest.Fake(t, kafkatest.Options{})
		topic, end := b.Topic(1), int64(0)
		return lossy{
			func(declared bool) stream.Source[string] {
				s := kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, format.Text(), topic)
				if declared {
					s.AcceptLoss()
				}
				return s
			},
			func(value string) { end++; b.Produce(&kgo.Record{Topic: topic, Value: []byte(value)}) },
			func() {
				var before kadm.Offsets
				before.AddOffset(topic, 0, end, -1)
				must.Do(t, must.Get(b.Admin().DeleteRecords(t.Context(), before)).Error())
			},
		}
	},
	"SkipLost": func(t *testing.T) lossy {
		path := filepath.Join(t.TempDir(), "in.log")
		return lossy{
			func(declared bool) stream.Source[string] {
				s := files.Follow(format.Text(), path)
				if declared {
					s.SkipLost()
				}
				return s
			},
			func(value string) { // each line begins before its time, so that the source knows of unread bytes
				f := must.Get(os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
				must.Get(f.WriteString(value + "\n "))
				must.Do(t, f.Close())
			},
			func() { must.Do(t, os.Remove(path)) },
		}
	},
}

func (in lossy) program(j *job, last string, declared, logged bool) *stream.Topology {
	return numbering(j, last, func(top *stream.Topology) stream.Stream[string] {
		// This step stores each value at once, so a source that does not log ahead owes it after a kill.
		return stream.Map(stream.From(top, "in", in.source(declared)).LogAhead(logged), "trim", strings.TrimSpace).Nondeterministic()
	})
}

func eachLossy(t *testing.T, test func(j *job, in lossy, declaration string)) {
	t.Parallel()
	for name, open := range lossyInputs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newJob(t), open(t), name)
		})
	}
}

func TestUnreadInputIsGone(t *testing.T) {
	eachLossy(t, func(j *job, in lossy, declaration string) {
		in.put("a")
		j.killEarly(in.program(j, "a", false, true))
		in.put("b")
		in.lose()
		j.stuck(in.program(j, "c", false, true), declaration)
		in.put("c")
		if j.must(in.program(j, "c", true, true)); !slices.Contains(j.lines, "c 2") {
			j.Errorf("got %q", j.lines)
		}
	})
}

// The declaration does not help here. Whoever tries it is led on, and not back.
func TestInputOfAReplayIsGone(t *testing.T) {
	eachLossy(t, func(j *job, in lossy, _ string) {
		in.put("a")
		j.must(in.program(j, "a", false, false))
		in.put("b")
		j.killEarly(in.program(j, "b", false, false))
		in.lose()
		j.stuck(in.program(j, "c", false, false), reading.Restore)
		j.stuck(in.program(j, "c", true, false), reading.Restore)
		in.put("c")
		j.stuck(in.program(j, "c", true, false), "from the restore point")
		j.must(in.program(j, "c", false, false), askback.WithRestore())
		j.want("c 2")
	})
}

// A bounded source loses files that it has listed.
func TestListedFilesAreGone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lines  bool
		others int // so many that a position cannot name them
		remedy string
	}{"Read": {false, 0, "Exclude"}, "Lines": {true, 0, "Exclude"}, "Lines of many": {true, 200, "--drop-state"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, dir := newJob(t), t.TempDir()
			const n = 100_000
			appendLine(t, dir+"/a", strings.Repeat("a\n", n-1)+"a")
			appendLine(t, dir+"/b", "b")
			for i := range c.others {
				appendLine(t, fmt.Sprint(dir, "/c", i, strings.Repeat("c", 200)), fmt.Sprint("c", i))
			}
			appendLine(t, dir+"/z", "z")
			var seen atomic.Int64
			program := func(last, exclude string) *stream.Topology {
				return numbering(j, last, func(top *stream.Topology) (in stream.Stream[string]) {
					if c.lines {
						in = stream.Map(stream.From(top, "in", files.Lines(dir).Exclude(exclude)), "text", func(l files.Line) string { return string(l.Text) })
					} else {
						in = stream.From(top, "in", files.Read(format.Text(), dir).AtOnce(1).Exclude(exclude))
					}
					return stream.Map(in, "slow", func(v string) string {
						if last == "a" && seen.Add(1)%20 == 0 { // the drain comes within the first file
							time.Sleep(time.Millisecond)
						}
						return v
					})
				})
			}
			j.must(program("a", "none"))
			read := j.written()
			must.Do(t, os.Remove(dir+"/b"))
			j.stuck(program("z", "none"), c.remedy)
			if c.others > 0 {
				j.must(program("z", "a"), askback.WithRestore(), askback.WithDropState("in"))
			} else {
				j.must(program("z", "b"))
				read = n
			}
			if want := fmt.Sprint("z ", read+c.others+1); !slices.Contains(j.lines, want) {
				t.Errorf("no %q", want)
			}
		})
	}
}

// A value fails the job, and its file is rotated away before the repair.
func TestFileIsGoneBeforeTheRepair(t *testing.T) {
	t.Parallel()
	j, path := newJob(t), filepath.Join(t.TempDir(), "in.log")
	program := func(last string, repaired bool) *stream.Topology {
		return numbering(j, last, func(top *stream.Topology) stream.Stream[string] {
			return stream.Map(stream.From(top, "in", files.Follow(format.Text(), path)), "check", func(v string) string {
				if v == "bad" && !repaired {
					panic(v)
				}
				return v
			}).Isolate()
		})
	}
	appendLine(t, path, "a")
	j.must(program("a", false))
	if appendLine(t, path, "bad"); j.run(program("never", false)) == nil {
		t.Fatal("no failure")
	}
	must.Do(t, os.Remove(path))
	appendLine(t, path, "c")
	j.must(program("c", true))
	j.want("bad 2", "c 3")
}
