package nimbus_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
)

// stored returns whether the object store has a program.
func (s *site) stored(a cluster.Artefact) bool {
	s.Helper()
	_, err := artefact.Find(s.Context(), s.nc, s.p, a)
	return err == nil
}

// A program that no topology has, and the rest of an upload that was broken off, are removed after a while. One that a topology has
// stays, also when that is complete.
func TestUnusedPrograms(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		path := filepath.Join(s.dir, "other")
		if err := os.WriteFile(path, []byte(strings.Repeat("another program", 100_000)), 0o700); err != nil {
			t.Fatal(err)
		}
		unused, err := artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil)
		if err != nil {
			t.Fatal(err)
		}
		chunk := "$O." + s.p.Artefacts() + ".C.brokenoff"
		if _, err := s.jetStream().Publish(t.Context(), chunk, []byte("a part")); err != nil {
			t.Fatal(err)
		}
		s.nimbus("n-1", func(c *nimbus.Config) { c.KeepPrograms = 3 * time.Second })
		a := s.host("a")
		s.untilHosts(1)
		s.submit("words")
		a.become("complete")
		s.until("the unused program is gone", func() bool { return !s.stored(unused) })
		stream, err := s.jetStream().Stream(t.Context(), "OBJ_"+s.p.Artefacts())
		if err != nil {
			t.Fatal(err)
		}
		s.until("only the chunks of the program are left", func() bool {
			info, err := stream.Info(t.Context(), jetstream.WithSubjectFilter("$O."+s.p.Artefacts()+".C.>"))
			return err == nil && len(info.State.Subjects) == 1 && info.State.Subjects[chunk] == 0
		})
		if !s.stored(s.program) {
			t.Error("the topology's program is gone")
		}
		if _, err := artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil); err != nil || !s.stored(unused) {
			t.Errorf("it cannot be uploaded again: %v", err)
		}
	})
}

// Unused programs are removed on request, and submitted at the same time, again and again: a submission that nimbus takes has its program, until it is
// killed, and one whose program was just removed is told so.
func TestProgramsRemovedWhileSubmitted(t *testing.T) {
	s := newListeningSite(t)
	s.nimbus("n-1", unhurried)
	a := s.host("a")
	defer a.halt()
	s.untilHosts(1)
	path := filepath.Join(s.dir, "program")
	ctx, stop := context.WithCancel(t.Context())
	var removed atomic.Int64
	var removing sync.WaitGroup
	defer removing.Wait()
	defer stop()
	removing.Go(func() {
		for ctx.Err() == nil {
			r, err := ask[cluster.ProgramsReply](s, cluster.Operate, cluster.VerbPrograms, cluster.ProgramsRequest{Unused: true, Remove: true})
			if err != nil {
				t.Error(err)
				break
			}
			for _, p := range r.Programs {
				if p.Removed {
					removed.Add(1)
				}
			}
		}
	})
	missing := 0
	for i := range nightly.Pick(4, 12) {
		name := fmt.Sprintf("words-%d", i)
		for {
			if _, err := artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil); err != nil {
				t.Fatal(err)
			}
			_, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, s.request(name, name))
			if code(err) == cluster.CodeNotFound {
				missing++
				continue
			} else if err != nil {
				t.Fatal(err)
			}
			break
		}
		if !s.stored(s.program) {
			t.Fatalf("%s was taken, and its program is gone", name)
		}
		time.Sleep(time.Duration(i%5) * time.Millisecond)
		if !s.stored(s.program) {
			t.Fatalf("%s runs, and its program is gone", name)
		}
		if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbKill, cluster.KillRequest{Name: name}); err != nil {
			t.Fatal(err)
		}
		s.until(name+" is gone", func() bool { _, err := s.describe(name); return code(err) == cluster.CodeNotFound })
	}
	s.until("a program is removed", func() bool { return removed.Load() > 0 }) // or this has tested nothing
	t.Logf("%d programs were removed, and %d submissions found theirs missing", removed.Load(), missing)
}

// The list names the user who has uploaded a program, and whoever writes another's name into an object is not believed.
func TestProgramsOfUsers(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("operate"))
	s.untilLeads("n-1")
	put := func(text string, by *natscluster.User) cluster.Artefact {
		t.Helper()
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		a, err := artefact.Put(t.Context(), s.nc, by, s.p, path, nil)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	mine, unsigned, forged := put("mine", s.user), put("unsigned", &natscluster.User{}), put("forged", &natscluster.User{})
	store, err := s.jetStream().ObjectStore(t.Context(), s.p.Artefacts())
	if err != nil {
		t.Fatal(err)
	}
	info, err := store.GetInfo(t.Context(), mine.SHA256)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.UpdateMeta(t.Context(), forged.SHA256, jetstream.ObjectMeta{Name: forged.SHA256, Metadata: info.Metadata}); err != nil {
		t.Fatal(err)
	}
	list := func(q cluster.ProgramsRequest) map[string]string {
		t.Helper()
		r, err := ask[cluster.ProgramsReply](s, cluster.Operate, cluster.VerbPrograms, q)
		if err != nil {
			t.Fatal(err)
		}
		by := map[string]string{}
		for _, p := range r.Programs {
			by[p.SHA256] = fmt.Sprint(p.By, p.Removed)
		}
		return by
	}
	if got, want := list(cluster.ProgramsRequest{}), (map[string]string{mine.SHA256: "operatefalse", unsigned.SHA256: "false", forged.SHA256: "false"}); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got, want := list(cluster.ProgramsRequest{By: "operate", Remove: true}), (map[string]string{mine.SHA256: "operatetrue"}); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if s.stored(mine) || !s.stored(unsigned) {
		t.Error("the program of another, or of nobody, was removed")
	}
}
