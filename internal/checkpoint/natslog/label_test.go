package natslog

import (
	"fmt"
	"maps"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/stored"
)

// If a power cut takes the drain before an upgrade from the log, the earlier rules hold again.
func TestLabelGoesBackWithTheLog(t *testing.T) {
	old := Label{Format: 1, Plan: 0xa, Messages: 0xa}
	upgraded := Label{Format: stored.Format, Plan: 0xb, Messages: 0xa, Layout: 3, Program: "p"}
	metadata := upgraded.with(map[string]string{"other": "kept"})
	metadata[beforeKey] = "100 1 a 0"
	for last, want := range map[uint64]Label{99: old, 100: upgraded} {
		got, wentBack := labelOf(&jetstream.StreamInfo{Config: jetstream.StreamConfig{Metadata: metadata}, State: jetstream.StreamState{LastSeq: last}})
		if got != want || wentBack != (want == old) {
			t.Errorf("with %d entries: %+v, %v", last, got, wentBack)
		}
	}
	want := map[string]string{
		"other": "kept", planKey: "000000000000000a", rulesKey: "1", stored.Key: fmt.Sprint(stored.Format),
	}
	if m := old.with(metadata); !maps.Equal(m, want) {
		t.Errorf("the metadata are %v, want %v", m, want)
	}
}

// Likewise the earlier layout, whose frames the log then holds again.
func TestLayoutGoesBackWithTheLog(t *testing.T) {
	old := Label{Format: stored.Format, Plan: 0xa, Messages: 0xa, Layout: 2}
	metadata := Label{Format: stored.Format, Plan: 0xa, Messages: 0xa, Layout: 3}.with(nil)
	metadata[beforeKey] = fmt.Sprint("100 ", stored.Format, " a 2")
	got, wentBack := labelOf(&jetstream.StreamInfo{Config: jetstream.StreamConfig{Metadata: metadata}, State: jetstream.StreamState{LastSeq: 99}})
	if got.Messages = old.Messages; got != old || !wentBack || old.with(metadata)[beforeKey] != "" {
		t.Errorf("%+v, %v, and then %v", got, wentBack, old.with(metadata))
	}
}

// with returns a copy of metadata that has the label.
func (label Label) with(metadata map[string]string) map[string]string {
	m := maps.Collect(maps.All(metadata))
	label.into(m)
	return m
}
