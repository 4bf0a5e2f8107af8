package supervisor

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
	"github.com/askback/askback/msgid"
)

// A worker's launch holds all that it needs of the record, of its assignment and of its supervisor.
func TestLaunch(t *testing.T) {
	slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me", Number: 2}
	s := &Supervisor{cfg: Config{Name: "me", StopWait: 7 * time.Second}, subjects: "prefix", servers: "nats://a,nats://b"}
	s.cfg.Connection.CAPEM = []byte("PEM")
	s.dir, s.cfg.WorkerMemory = dir(t.TempDir()), 1<<30
	s.detects.Store(int64(3 * time.Second))
	m := &workerManager{Supervisor: s, slot: slot, login: &login{JWT: "token", Seed: "seed"}}
	r := &cluster.Record{
		Instance: slot.Instance, Spec: cluster.Spec{Name: "words", Plan: 7}, Durability: "disk", Parallel: map[string]int{"count": 3},
		From: &cluster.Origin{Instance: "words-bbbbbbbb"},
	}
	a := &cluster.Assignment{Instance: slot.Instance, Revision: 5, Tasks: []msgid.Alias{{Operator: "count"}}}
	w := &core.Desired{Record: r, Placement: &cluster.Placement{}}
	text, err := m.launch(w, a)
	if err != nil {
		t.Fatal(err)
	}
	var got cluster.Launch
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	want := cluster.Launch{
		Slot: slot, Prefix: "prefix", Servers: "nats://a,nats://b", CA: []byte("PEM"), Login: cluster.Login{JWT: "token", Seed: "seed"}, Spec: r.Spec, Assignment: *a,
		Parallel: r.Parallel, From: r.From, Durability: "disk", Runtime: cluster.Runtime, Detection: 3 * time.Second, StopWait: 7 * time.Second,
	}
	want.Assignment.Memory = 1 << 30
	want.StateDir, _ = (&workerManager{Supervisor: s, slot: slot}).stateDir() // the supervisor's next run finds the same
	if above, err := os.Stat(filepath.Dir(got.StateDir)); err != nil || above.Mode()&0o066 != 0 {
		t.Errorf("others can find %q: %v", got.StateDir, err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	r.Sealed = &cluster.Sealed{Names: []string{"password"}}
	if _, err := m.launch(w, a); err == nil {
		t.Error("a topology with secrets is started without them")
	}
}

// The files of a slot go with it, but for its output, and those of other slots stay.
func TestDirOfSlots(t *testing.T) {
	d := dir(t.TempDir())
	if err := d.make(); err != nil {
		t.Fatal(err)
	}
	one, other := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me", Number: 1}, cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me", Number: 2}
	for _, s := range []cluster.WorkerSlot{one, other} {
		if err := d.put(s, processFile, savedProcess{PID: s.Number}); err != nil {
			t.Fatal(err)
		}
		f, err := (&output{path: d.output(s)}).open()
		if err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
	}
	if all := d.slots("me"); !reflect.DeepEqual(all, []cluster.WorkerSlot{one, other}) {
		t.Errorf("slots %v", all)
	}
	if err := d.forget(one); err != nil {
		t.Fatal(err)
	}
	var saved savedProcess
	if d.get(one, processFile, &saved) || !d.get(other, processFile, &saved) || saved.PID != 2 {
		t.Errorf("the other slot has %+v", saved)
	}
	if outputs, _ := filepath.Glob(filepath.Join(string(d), "logs", "*", "*", "output")); len(outputs) != 2 {
		t.Errorf("outputs %v", outputs)
	}
	if d.drop(other, processFile); d.get(other, processFile, &saved) {
		t.Error("a file that was dropped is there")
	}
	if d.joined("me") || d.setJoined("me") != nil || !d.joined("me") || d.joined("you") {
		t.Error("it is not remembered who has joined")
	}
}

// A heartbeat reads the status of each slot in the map, so a slot has one before it gets there.
func TestStatusBeforeSlotIsSeen(t *testing.T) {
	s := &Supervisor{cfg: Config{Log: zap.NewNop()}, dir: dir(t.TempDir()), managers: map[cluster.WorkerSlot]*workerManager{}}
	m := s.newManager(cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me"})
	life, leave := context.WithCancel(t.Context())
	defer s.work.Wait()
	defer leave()
	s.mu.Lock() // it keeps the slot out of the map
	defer s.mu.Unlock()
	s.work.Go(func() { s.launch(life, m) })
	for deadline := time.Now().Add(time.Minute); m.status.Load() == nil; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the slot gets its status only after heartbeats can see it")
		}
	}
}
