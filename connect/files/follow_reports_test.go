//go:build unix

package files

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A reportSite is a logSite that keeps the warnings of its source.
type reportSite struct {
	*logSite
	mu       sync.Mutex
	warnings []string
	written  time.Time
}

func newReportSite(t *testing.T, pattern string) *reportSite {
	return &reportSite{logSite: newLogSite(t, format.Text(), pattern)}
}

func (s *reportSite) start() {
	s.logSite.start(askback.OnEvent(func(e askback.Event) {
		if e.Err != nil && strings.Contains(e.Err.Error(), "followed files: ") {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.warnings = append(s.warnings, e.Err.Error())
		}
	}))
}

// warned returns the warnings that have a text.
func (s *reportSite) warned(text string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.warnings), func(w string) bool { return !strings.Contains(w, text) })
}

func (s *reportSite) follow(pattern string) {
	s.source = Follow(format.Text(), s.path(pattern)).Grace(50 * time.Millisecond)
}

// begin has a first run read some lines of a log.
func (s *reportSite) begin(name string) {
	s.log(name, 50)
	s.start()
	s.await(true)
	s.stop()
}

// stamp gives a file a later time than all before it, which a coarse clock would not.
func (s *reportSite) stamp(name string) {
	if s.written = s.written.Add(20 * time.Millisecond); s.written.Before(time.Now()) {
		s.written = time.Now().Add(20 * time.Millisecond)
	}
	must.Do(s.t, os.Chtimes(s.path(name), s.written, s.written))
}

// roll adds lines to a.log and renames it.
func (s *reportSite) roll(to string) {
	s.log("a.log", 50)
	s.stamp("a.log")
	s.rename("a.log", to)
}

// resume adds lines to a log, and starts.
func (s *reportSite) resume(name string) {
	s.log(name, 50)
	s.stamp(name)
	s.start()
}

// reach waits for the last expected line.
func (s *reportSite) reach() {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); !slices.Contains(s.out.read(), s.want[len(s.want)-1]); time.Sleep(2 * time.Millisecond) {
		select {
		case err := <-s.done:
			s.done = nil
			s.t.Fatalf("the run has ended: %v", err)
		default:
		}
		if time.Now().After(end) {
			s.t.Fatal("the last line does not come")
		}
	}
}

// judge stops after the last expected line. It wants each line once and in order.
func (s *reportSite) judge() {
	s.t.Helper()
	s.reach()
	s.stop()
	got, i := s.out.read(), 0
	if slices.Equal(got, s.want) {
		return
	}
	for i < min(len(got), len(s.want)) && got[i] == s.want[i] {
		i++
	}
	s.t.Errorf("%d lines, want %d; line %d is %q, want %q\nwarnings: %q", len(got), len(s.want), i+1,
		got[i:min(i+1, len(got))], s.want[i:min(i+1, len(s.want))], s.warned(""))
}

// storedBy02 has the next start resume at the end of a.log, from a position as release 0.2 stores it.
func (s *reportSite) storedBy02() {
	s.add("a.log", strings.Repeat("a line that release 0.2 has read\n", 50))
	alone := Follow(format.Text(), s.path("a.log"))
	in := must.Get(alone.set.NewInput(bolt.Task{})).(*follow.Input)
	defer in.Close()
	p := must.Get(in.List(s.t.Context(), firstListing)).Partitions
	at := p[len(p)-1].Start
	f := at.File
	at.Offset, at.Line = f.Size, 50
	at.File = &follow.Evidence{Fingerprint: f.Fingerprint, Inode: f.Inode, Born: f.Born, Log: f.Log, Base: f.Base, Group: f.Group}
	s.declare = func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", storedAt(s.t, s.source.set.NewInput, p[len(p)-1].Name, string(must.Get(json.Marshal(at)))))
	}
}

var firstListing = connect.Known[follow.End]{First: true, Mine: func(string) bool { return true }}

// past returns lines from before the first start, which are not expected.
func past(n int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "a line of the old archive %d\n", n), 200)
}

// The stories are those of real rotators and writers.
func TestFollowReports(t *testing.T) {
	stories := map[string]func(s *reportSite){
		"release 0.2 has passed over archives in zip and xz": func(s *reportSite) {
			for i, name := range []string{"a.2026-01-30.0.log.zip", "a.log.1.xz"} {
				s.add(name, string(packed(name[strings.LastIndexByte(name, '.'):], past(i))))
				must.Do(s.t, os.Chtimes(s.path(name), time.Time{}, time.Now().Add(-time.Hour)))
			}
			s.storedBy02()
			s.resume("a.log")
			s.reach()
			s.roll("a.log.9")
			s.log("a.log", 1)
			s.judge()
		},
		"release 0.2 has passed over log4j's last archive, which is younger than the log's file": func(s *reportSite) {
			s.add("a.log", "")
			s.add("a-1.log.gz", string(compressed(s.t, past(1))))
			s.stamp("a-1.log.gz")
			s.storedBy02()
			s.resume("a.log")
			s.reach()
			s.roll("a-2.log")
			s.gzip("a-2.log")
			s.log("a.log", 1)
			s.judge()
		},
		"release 0.2 has passed over the copies of copytruncate in olddir": func(s *reportSite) {
			s.add("a.log", string(past(1)))
			s.copyTruncate("a.log", "old/a.log.1")
			s.stamp("old/a.log.1")
			s.storedBy02()
			s.resume("a.log")
			s.reach()
			s.rename("old/a.log.1", "old/a.log.2")
			s.copyTruncate("a.log", "old/a.log.1")
			s.log("a.log", 1)
			s.judge()
		},
		"a writer truncates its log at each start, and prints a long banner": func(s *reportSite) {
			banner := func() string { return s.expect(slices.Repeat([]string{"a line of the banner of the program"}, 40)...) }
			s.add("a.log", banner())
			s.begin("a.log")
			s.truncate("a.log")
			s.add("a.log", banner())
			s.resume("a.log")
			s.judge()
		},
		"a log is truncated again under a writer without O_APPEND": func(s *reportSite) {
			f := must.Get(os.Create(s.path("a.log")))
			defer f.Close()
			must.Get(f.Write(past(1)))
			for range 2 {
				s.truncate("a.log")
				must.Get(f.WriteString(s.next(20)))
				s.start()
				s.judge()
			}
		},
		"a log that was read to its end expires during a stop": func(s *reportSite) {
			s.begin("a.log")
			s.rename("a.log", "a.log.1")
			s.roll("a.log.1") // rotate 1
			s.resume("a.log")
			if err := s.ended(); !errors.Is(err, ErrChanged) { // nothing shows that it had got no further line
				s.t.Fatalf("got %v", err)
			}
			s.source.SkipLost()
			s.start()
			s.judge()
		},
		"a log is deleted, and numbered workers take its place": func(s *reportSite) {
			s.follow("*.log")
			s.begin("worker.log")
			s.remove("worker.log")
			s.resume("worker-1.log")
			s.judge()
		},
		"logrotate's renamecopy, under a pattern for all names of the log": func(s *reportSite) {
			s.follow("*.log*")
			s.log("a.log", 50)
			s.start()
			s.await(true)
			s.rename("a.log", "a.log.tmp")
			s.listed()
			s.add("a.log.1", string(s.text("a.log.tmp")))
			s.listed()
			s.listed()
			s.remove("a.log.tmp")
			s.log("a.log", 1)
			s.judge()
		},
		"the kubelet compresses into a name without gz": func(s *reportSite) {
			const rotated = "0.log.20260131-120000"
			s.follow(".")
			s.begin("0.log")
			s.rename("0.log", rotated)
			s.add(rotated+".tmp", string(compressed(s.t, s.text(rotated))))
			s.resume("0.log")
			s.reach()
			s.listed()
			s.rename(rotated+".tmp", rotated+".gz")
			s.remove(rotated)
			s.log("0.log", 1)
			s.judge()
		},
		"a name for each day, and old days are compressed during a stop": func(s *reportSite) {
			s.follow("a-*.log")
			s.source.OldestFirst()
			s.begin("a-2026-01-01.log")
			for _, name := range []string{"a-2026-01-01.log", "a-2026-01-02.log"} {
				s.log(name, 50)
				s.gzip(name)
				s.stamp(name + ".gz")
			}
			s.resume("a-2026-01-03.log")
			s.judge()
		},
		"a log is empty at the first start, and log4j rotates it during a stop": func(s *reportSite) {
			s.follow("*.log")
			s.add("a.log", "")
			s.begin("b.log")
			s.roll("a-1.log")
			s.gzip("a-1.log")
			s.resume("a.log")
			s.judge()
		},
		"a log begins during a stop, and is rotated into olddir": func(s *reportSite) {
			s.follow("*.log")
			s.begin("b.log")
			must.Do(s.t, os.Mkdir(s.path("old"), 0o777))
			s.roll("old/a.log.1")
			s.resume("a.log")
			s.judge()
		},
		"rotated names have the name of the month": func(s *reportSite) {
			s.begin("a.log")
			s.roll("a-31-Jan-2026.log")
			s.roll("a-01-Feb-2026.log")
			s.resume("a.log")
			s.judge()
		},
		"lumberjack compresses the newest file first": func(s *reportSite) {
			s.begin("a.log")
			names := []string{"a-2026-01-31T10-00-00.123.log", "a-2026-01-31T11-10-05.456.log", "a-2026-01-31T12-20-07.789.log"}
			for _, name := range names {
				s.roll(name)
			}
			for _, name := range slices.Backward(names) {
				s.gzip(name)
				s.stamp(name + ".gz")
			}
			s.resume("a.log")
			s.judge()
		},
		"the JVM uses its numbers in a ring": func(s *reportSite) {
			for i := range 4 {
				s.add(fmt.Sprint("a.log.", i), string(past(i)))
			}
			s.begin("a.log")
			for _, name := range []string{"a.log.4", "a.log.0", "a.log.1"} {
				s.roll(name)
			}
			s.resume("a.log")
			s.judge()
		},
		"a file from before the first start is compressed later": func(s *reportSite) {
			s.add("a-1.log", string(past(1)))
			s.begin("a.log")
			s.roll("a-2.log")
			s.gzip("a-1.log")
			s.stamp("a-1.log.gz")
			s.expect(strings.Split(strings.TrimSpace(string(past(1))), "\n")...) // it looks like the next generation
			s.resume("a.log")
			s.judge()
		},
		"rotated names have a random part, and a pattern of their own": func(s *reportSite) {
			s.follow("a*.log")
			s.source.OldestFirst()
			s.begin("a.log")
			s.roll("a-5f.log")
			s.roll("a-c9.log")
			s.resume("a.log")
			s.judge()
		},
		"logrotate shreds a file that it has compressed": func(s *reportSite) {
			s.follow("*.log")
			s.begin("a.log")
			s.rename("a.log", "a.log.1")
			text := s.text("a.log.1")
			s.add("a.log.1.gz", string(compressed(s.t, text)))
			must.Do(s.t, os.WriteFile(s.path("a.log.1"), bytes.Repeat([]byte("\x93\xf1r4\xc7\n"), len(text)/6), 0o666))
			s.resume("a.log")
			s.reach()
			s.remove("a.log.1")
			s.log("a.log", 1)
			s.judge()
		},
		"SkipChanged, if the file has lost its end, has grown and has been compressed": func(s *reportSite) {
			s.source.SkipChanged()
			s.begin("a.log")
			text := s.text("a.log")
			must.Do(s.t, os.Truncate(s.path("a.log"), int64(len(text)-len(text)/50)))
			s.log("a.log", 50)
			s.rename("a.log", "a.log.1")
			s.gzip("a.log.1")
			s.resume("a.log")
			s.reach()
			if got := s.out.read(); len(got) > len(s.want) {
				s.t.Errorf("%d lines of %d", len(got), len(s.want))
			}
		},
		"an hour without lines has no file": func(s *reportSite) {
			s.begin("a.log")
			s.roll("a.log.2026-01-31_10")
			s.roll("a.log.2026-01-31_13")
			s.resume("a.log")
			if s.judge(); len(s.warned("")) > 0 {
				s.t.Errorf("it warns: %q", s.warned(""))
			}
		},
		"copytruncate under a writer without O_APPEND": func(s *reportSite) {
			f := must.Get(os.Create(s.path("a.log")))
			defer f.Close()
			s.start()
			for i := range 3 {
				s.copyTruncate("a.log", fmt.Sprint("a.log-2026010", i+1))
				must.Get(f.WriteString(s.next(200)))
				s.await(true)
			}
			s.judge()
			s.wantSilence()
		},
	}
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newReportSite(t, "a.log"))
		})
	}
}
