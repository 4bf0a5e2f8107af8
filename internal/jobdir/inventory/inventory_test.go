package inventory

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/msgid"
)

// A store is a directory with a task log, which a real server writes.
type store struct {
	*testing.T
	dir string
	opt Options
	log folder
}

func newStore(t *testing.T) *store {
	dir := t.TempDir()
	return &store{T: t, dir: dir, log: folderOf(dir, "askback-job")}
}

// serve calls use while a server runs. Without a keeper the inventory gets out of date, as before a kill.
func (s *store) serve(keeper embed.Inventory, use func(*nats.Conn, *natslog.Log)) {
	s.Helper()
	server, err := embed.Start(embed.Options{Dir: s.dir, Inventory: keeper})
	must.Do(s, err)
	defer func() { must.Do(s, server.Stop()) }()
	nc := must.Get(nats.Connect("", nats.InProcessServer(server.InProcess())))
	defer nc.Close()
	use(nc, must.Get(natslog.Open(s.Context(), nc, natslog.Options{Topology: "job", Plan: 1, Durability: natslog.Power})))
}

var task = msgid.Alias{Operator: "sum"}

// record appends determinant records.
func (s *store) record(keeper embed.Inventory, texts ...string) {
	s.serve(keeper, func(_ *nats.Conn, log *natslog.Log) {
		w, _, err := checkpoint.Open(s.Context(), log, task, checkpoint.Options{})
		must.Do(s, err)
		for _, text := range texts {
			must.Do(s, w.Append(s.Context(), []byte(text)))
		}
	})
}

// snapshot stores full snapshots of 5 MiB, so that there are several blocks, and purges older ones.
func (s *store) snapshot(keeper embed.Inventory, n int) {
	s.serve(keeper, func(_ *nats.Conn, log *natslog.Log) {
		w, _, err := checkpoint.Open(s.Context(), log, task, checkpoint.Options{})
		must.Do(s, err)
		for range n {
			upload := w.Begin([][]byte{make([]byte, 5<<20)}, true)
			for !must.Get(upload.Step(s.Context())) {
			}
			must.Do(s, w.Purge(s.Context()))
		}
	})
}

func (s *store) recorded() (texts string) {
	s.serve(New(s.opt), func(_ *nats.Conn, log *natslog.Log) {
		history := must.Get(checkpoint.Peek(s.Context(), log, task, checkpoint.Options{}))
		texts = string(bytes.Join(history.Determinants, []byte(" ")))
	})
	return texts
}

func (s *store) edit(path string, change func([]byte) []byte) {
	must.Do(s, os.WriteFile(path, change(must.Get(os.ReadFile(path))), 0o600))
}

func flip(text string) func([]byte) []byte {
	return func(data []byte) []byte {
		data[bytes.Index(data, []byte(text))] ^= 1
		return data
	}
}

// zero clears the end of the message with a text: the text, its entry's checksum, and the server's.
func zero(text string) func([]byte) []byte {
	return func(data []byte) []byte {
		clear(data[bytes.Index(data, []byte(text)):][:len(text)+4+checksumSize])
		return data
	}
}

func cutAt(text string) func([]byte) []byte {
	return func(data []byte) []byte { return data[:bytes.Index(data, []byte(text))] }
}

func (s *store) refuses(text string) {
	s.Helper()
	err := New(s.opt).Open(s.dir)
	if !errors.Is(err, checkpoint.ErrDamaged) || !strings.Contains(err.Error(), text) {
		s.Fatalf("%v, want damage with %q", err, text)
	}
}

func TestTornTailIsNoDamage(t *testing.T) {
	for name, c := range map[string]struct {
		always bool
		change func([]byte) []byte
		want   string // "": a refusal
	}{
		"a cut after what is listed":           {true, cutAt("fourth"), "first second third"},
		"zeros at the end":                     {true, zero("fourth"), "first second third"},
		"a hole where nothing was synced":      {false, zero("third"), "first second"},
		"a hole before a synced message":       {true, zero("third"), ""},
		"a flipped bit, which no crash leaves": {false, flip("fourth"), ""},
		"a cut in what is listed":              {false, cutAt("second"), ""},
		"zeros at the end of what is listed":   {false, zero("second"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, keeper := newStore(t), New(Options{})
			s.record(keeper, "first", "second")
			keeper.record.Always = c.always
			must.Do(t, keeper.write(keeper.record))
			s.record(nil, "third", "fourth")
			s.edit(s.log.block(1), c.change)
			if c.want == "" {
				s.refuses("1.blk cannot be read")
			} else if got := s.recorded(); got != c.want {
				t.Errorf("the log has %q, want %q", got, c.want)
			}
		})
	}
}

func TestStoreWithoutInventory(t *testing.T) {
	s := newStore(t)
	s.record(nil, "first", "second")
	s.edit(s.log.block(1), flip("first"))
	s.refuses("1.blk cannot be read")
}

func TestPurgedBlocksAreNotMissed(t *testing.T) {
	s := newStore(t)
	s.snapshot(New(s.opt), 3)
	listed := must.Get(s.log.blocks())
	s.snapshot(nil, 5)
	if left := must.Get(s.log.blocks()); left[0] <= listed[len(listed)-1] {
		t.Fatalf("of the blocks %v, the purge has left %v", listed, left)
	}
	must.Do(t, New(s.opt).Open(s.dir))
}

func TestMissingBlockThatARestoreNeeds(t *testing.T) {
	s := newStore(t)
	s.snapshot(New(s.opt), 4) // the last one begins in the block before the last
	blocks := must.Get(s.log.blocks())
	must.Do(t, os.Remove(s.log.block(blocks[len(blocks)-2])))
	s.refuses("which task sum.0 needs")
}

func TestMissingFolderOfALog(t *testing.T) {
	s := newStore(t)
	s.record(New(s.opt), "first")
	must.Do(t, os.RemoveAll(string(s.log)))
	s.refuses("meta.inf is missing")
}

func TestSettingsAreMendedFromTheCopy(t *testing.T) {
	s := newStore(t)
	s.record(New(s.opt), "first")
	want := must.Get(os.ReadFile(s.log.settings()))
	for _, damage := range []func(){
		func() { s.edit(s.log.settings(), flip("askback.plan")) }, // it is still JSON
		func() { must.Do(t, os.Remove(s.log.settings())) },
		func() { must.Do(t, os.Remove(s.log.checksum())) },
	} {
		damage()
		must.Do(t, New(s.opt).Open(s.dir))
		if got := must.Get(os.ReadFile(s.log.settings())); !bytes.Equal(got, want) || s.recorded() != "first" {
			t.Fatalf("the settings are %s, want %s", got, want)
		}
		want = must.Get(os.ReadFile(s.log.settings()))
	}
}

func TestAcceptedDamageMarksTheLog(t *testing.T) {
	s := newStore(t)
	s.record(New(s.opt), "first", "second")
	s.edit(s.log.block(1), flip("first"))
	damaged := must.Get(os.ReadFile(s.log.block(1)))
	var found Findings
	accept := func(f Findings) error { found = f; return nil }
	must.Do(t, New(Options{Accept: accept}).Open(s.dir))
	if kept := must.Get(os.ReadFile(filepath.Join(found.Keep, "askback-job", "1.blk"))); !bytes.Equal(kept, damaged) {
		t.Error("the damaged block is not kept")
	}
	s.serve(New(s.opt), func(_ *nats.Conn, log *natslog.Log) {
		if got := log.Life().Damage; got != found.Damages[0].What {
			t.Errorf("the log's mark is %q", got)
		}
	})
}

func TestSalvagedJournalHasMarksInItsHoles(t *testing.T) {
	subjectSize := func(data []byte) []byte {
		data[bytes.Index(data, []byte("journal.in.httpsecond"))-2] ^= 2
		return data
	}
	for name, c := range map[string]struct {
		change func([]byte) []byte
		want   string
	}{
		"a bit in the middle":    {flip("second"), "first lost third fourth"},
		"the size of a subject":  {subjectSize, "first lost third fourth"},
		"a cut":                  {cutAt("second"), "first lost lost fourth"},
		"a cut at the beginning": {cutAt("first"), "none none none fourth"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore(t)
			config := jetstream.StreamConfig{Name: "in", Subjects: []string{"journal.in.>"}, Description: "Askback: journal"}
			publish := func(keeper *Keeper, texts ...string) {
				s.serve(keeper, func(nc *nats.Conn, _ *natslog.Log) {
					js := must.Get(jetstream.New(nc))
					must.Get(js.CreateOrUpdateStream(t.Context(), config))
					for _, text := range texts {
						must.Get(js.Publish(t.Context(), "journal.in.http", []byte(text)))
					}
				})
			}
			publish(New(s.opt), "first", "second", "third")
			s.edit(folderOf(s.dir, "in").block(1), c.change)
			s.refuses("1.blk cannot be read")
			publish(New(Options{Accept: func(Findings) error { return nil }}), "fourth")
			var got []string
			s.serve(New(s.opt), func(nc *nats.Conn, _ *natslog.Log) {
				stream := must.Get(must.Get(jetstream.New(nc)).Stream(t.Context(), "in"))
				for seq := range uint64(4) {
					m, err := stream.GetMsg(t.Context(), seq+1)
					if err != nil {
						got = append(got, "none")
						continue
					}
					got = append(got, m.Header.Get("Askback-Kind")+string(m.Data))
				}
			})
			if strings.Join(got, " ") != c.want {
				t.Errorf("the journal has %q, want %q", got, c.want)
			}
		})
	}
}
