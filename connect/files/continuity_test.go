//go:build unix

package files

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// awaitWarning waits for a warning with all these texts.
func (s *reportSite) awaitWarning(texts ...string) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
	next:
		for _, warning := range s.warned("") {
			for _, text := range texts {
				if !strings.Contains(warning, text) {
					continue next
				}
			}
			return
		}
	}
	s.t.Fatalf("no warning has %q: %q", texts, s.warned(""))
}

// fails waits for the run to fail with ErrChanged and all these texts.
func (s *reportSite) fails(texts ...string) {
	s.t.Helper()
	err := s.ended()
	for _, text := range texts {
		if !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), text) {
			s.t.Fatalf("the error is %v, want %q", err, text)
		}
	}
}

func (s *reportSite) wantSilence() {
	s.t.Helper()
	if all := s.warned(""); len(all) > 0 {
		s.t.Errorf("it warns: %q", all)
	}
}

func TestNewFileBeginsLikeADeletedOne(t *testing.T) {
	for _, name := range []string{"tuesday.log", "monday.log", "monday-2.log", "sub/monday.log"} {
		for _, lines := range []int{5, 100} {
			t.Run(fmt.Sprint(name, " ", lines), func(t *testing.T) {
				t.Parallel()
				s := newReportSite(t, "**/*.log")
				text := s.next(lines)
				s.add("monday.log", text)
				s.start()
				s.await(true)
				s.stop()
				s.remove("monday.log")
				s.start()
				s.listed()
				s.listed()
				s.stop()
				s.add(name, s.expect(strings.Split(strings.TrimSpace(text), "\n")...)+s.next(1))
				s.start()
				s.judge()
				s.wantSilence()
			})
		}
	}
}

// Within one stop, that cannot be told from a rotation and a copy of the directory.
func TestNumberedFileBeginsLikeADeletedOne(t *testing.T) {
	t.Parallel()
	s := newReportSite(t, "*.log")
	s.begin("monday.log")
	s.add("monday-2.log", string(s.text("monday.log"))+s.next(1))
	s.remove("monday.log")
	s.start()
	s.judge()
	s.wantSilence()
}

// A longer copy replaces a log. It may differ where the fingerprint does not look.
func TestCopyDiffersInItsMiddle(t *testing.T) {
	for _, when := range []string{"running", "stopped", "stopped and compressed"} {
		for _, differs := range []bool{false, true} {
			t.Run(fmt.Sprint(when, " ", differs), func(t *testing.T) {
				t.Parallel()
				s := newReportSite(t, "a.log")
				s.log("a.log", 2000)
				s.start()
				s.await(true)
				s.log("a.log", 2000)
				s.await(true)
				if when != "running" {
					s.stop()
				}
				text := s.text("a.log")
				if differs {
					text[len(text)*3/4] = '?'
				}
				s.add(".copy", string(text)+s.next(5))
				s.rename(".copy", "a.log")
				if when == "stopped and compressed" {
					s.add("a.log.1.gz", string(packed(".gz", s.text("a.log"))))
					s.remove("a.log")
					s.log("a.log", 5)
					s.stamp("a.log")
				}
				if when != "running" {
					s.start()
				}
				if differs {
					s.fails("a.log", "differs before line", "SkipChanged")
					s.source.SkipChanged()
					s.start()
				}
				if s.judge(); !differs {
					s.wantSilence()
				}
			})
		}
	}
}

// A log is overwritten in place, where the fingerprint does not look.
func TestLogIsEditedInItsMiddle(t *testing.T) {
	for _, then := range []string{"doubles", "rotates", "is repaired"} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			s := newReportSite(t, "a.log")
			s.log("a.log", 2000)
			s.start()
			s.await(true)
			s.log("a.log", 100)
			s.await(true)
			was := s.text("a.log")
			at := len(was) * 3 / 4
			overwrite := func(with byte) error {
				log := must.Get(os.OpenFile(s.path("a.log"), os.O_WRONLY, 0))
				must.Get(log.WriteAt([]byte{with}, int64(at)))
				return log.Close()
			}
			must.Do(t, overwrite('?'))
			if then == "rotates" {
				s.rename("a.log", "a.log.1")
			}
			s.log("a.log", 3000)
			s.fails("a.log", "differs before line", "SkipChanged")
			for range 2 {
				s.start()
				s.fails("a.log", "differs before line", "SkipChanged")
			}
			if then == "is repaired" {
				must.Do(t, overwrite(was[at]))
			} else {
				s.source.SkipChanged()
			}
			s.start()
			s.judge()
			s.source.set.SkipChanged = false
			s.start()
			s.judge()
		})
	}
}

func TestFinishedFileIsNamed(t *testing.T) {
	type row struct{ Name string }
	for name, text := range map[string]string{
		"object.json": `{"name":"x"}`, "array.json": `[{"name":"w"},{"name":"x"}]`,
		"open.csv": "name\r\nw\r\nx", "other.csv": "title\nw\nx\n", "quote.csv": "name\nv\n\"w\nx\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, f := newReportSite(t, "unused"), format.CSV[row]()
			if strings.HasSuffix(name, ".json") {
				f = format.JSON[row]()
			}
			s.declare = func(top *stream.Topology) stream.Stream[string] {
				from := Follow(f, s.dir)
				from.set.HeldAfter = 100 * time.Millisecond
				return stream.Map(stream.From(top, "in", from), "name", func(r row) string { return r.Name })
			}
			s.add(name, text)
			s.start()
			s.awaitWarning("is held back", name)
		})
	}
}

func TestHighestNumberIsTheNewest(t *testing.T) {
	for _, form := range []string{"a.log.%d", "a.log.2026-0%d", "a_%d.log.gz", "a-%d.log.gz", "a-%d.log.xz", "a-%d.log.zip"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			s := newReportSite(t, "a.log")
			s.tasks = 3
			s.begin("a.log")
			for i := 1; i <= 3; i++ {
				name := fmt.Sprintf(form, i)
				if plain := follow.OriginOf(name).Plain; plain == name {
					s.roll(name)
				} else {
					s.roll(plain)
					s.add(name, string(packed(name[len(plain):], s.text(plain))))
					s.remove(plain)
				}
			}
			s.resume("a.log")
			if s.judge(); len(s.warned("")) > 0 {
				t.Errorf("it warns: %q", s.warned(""))
			}
		})
	}
}

// Writers of logs do not sync, so a power cut takes the end of a file, or leaves zeros there.
func TestFileHasLostItsEnd(t *testing.T) {
	for _, c := range []struct {
		lines, lost   int
		zeros, reread bool
	}{{5000, 1, false, false}, {5000, 1, true, false}, {5000, 3000, false, false}, {10, 1, false, false}, {10, 1, false, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			s := newReportSite(t, "a.log")
			kept := s.next(c.lines - c.lost)
			s.add("a.log", kept+s.next(c.lost))
			size := len(s.text("a.log"))
			s.start()
			s.await(true)
			s.stop()
			if must.Do(t, os.Truncate(s.path("a.log"), int64(len(kept)))); c.zeros {
				must.Do(t, os.Truncate(s.path("a.log"), int64(size)))
			}
			s.add("a.log", "boot\n")
			s.start()
			if err := s.ended(); !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "SkipChanged") {
				t.Fatalf("got %v", err)
			}
			switch s.source.set.SkipChanged, s.source.set.RereadChanged = !c.reread, c.reread; {
			case c.reread:
				s.expect(strings.Split(kept+"boot", "\n")...)
			case c.zeros:
				s.expect(strings.Repeat("\x00", size-len(kept)) + "boot")
			}
			s.start()
			s.awaitWarning("has no longer all", "a.log")
			s.log("a.log", 1)
			s.judge()
		})
	}
}

func TestRotatedFileIsMissing(t *testing.T) {
	for _, remedy := range []string{"put back", "SkipLost"} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			s := newReportSite(t, "a.log")
			s.source.set.HeldAfter = 50 * time.Millisecond
			s.begin("a.log")
			s.roll("a.log.3")
			if remedy == "put back" {
				s.roll("away")
				must.Do(t, os.Rename(s.path("away"), s.store+"-away"))
			}
			s.roll("a.log.1")
			s.resume("a.log")
			s.fails("a.log.2 is missing", "SkipLost")
			if remedy == "put back" {
				must.Do(t, os.Rename(s.store+"-away", s.path("a.log.2")))
			} else {
				s.source.SkipLost()
			}
			s.start()
			s.judge()
		})
	}
}

// A file that is moved away is no loss until its writer continues in it.
func TestWriterGoesOnOutOfSight(t *testing.T) {
	t.Parallel()
	s := newReportSite(t, "a.log")
	s.log("a.log", 50)
	writer := must.Get(os.OpenFile(s.path("a.log"), os.O_WRONLY|os.O_APPEND, 0))
	defer writer.Close()
	s.start()
	s.await(true)
	must.Do(t, os.Rename(s.path("a.log"), t.TempDir()+"/a.log"))
	s.log("a.log", 1)
	s.await(true)
	s.wantSilence()
	must.Get(writer.WriteString("lost\n"))
	s.fails("out of sight", "SkipLost")
}

// The position is large, so most snapshots hold only its changes.
func TestManyFilesAcrossKills(t *testing.T) {
	s := newLogSite(t, format.Text(), "*.log")
	const logs = 400
	for i := range logs {
		s.log(fmt.Sprint("f", i, ".log"), 1)
	}
	for round := range 4 {
		s.start()
		for i := range 4 {
			s.log(fmt.Sprint("f", (round*4+i)*23%logs, ".log"), 1+i)
			s.await(false)
		}
		s.abort()
	}
	s.start()
	s.listed()
}
