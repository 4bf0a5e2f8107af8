package task

import (
	"errors"
	"strings"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// unready is a bolt that cannot be prepared.
type unready struct{ bolt.Bolt }

func (unready) Prepare(bolt.Context) error { return errors.New("no such table") }

// A task that cannot begin is not said to be restored.
func TestBeginFails(t *testing.T) {
	b := topology.New("begin")
	b.Spout("numbers", spout.Generate(1, func(i int64, out spout.Emitter) error { return out.Emit(i) })).Fields("n")
	b.Bolt("x", func() bolt.Bolt { return unready{} }).Global("numbers")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Strategy: backtrack.New}
	_, err = NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &eras{})
	if err == nil || !strings.Contains(err.Error(), "no such table") || strings.Contains(err.Error(), "restore") {
		t.Errorf("the error is %v", err)
	}
}
