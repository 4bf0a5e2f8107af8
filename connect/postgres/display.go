package postgres

import (
	"slices"
	"strings"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/postgres/internal/follow"
)

// A followSource is the source of a Database.
type followSource struct {
	*connect.Source[follow.Event]
	db *Database
}

// DisplayName names the tables that the source reads, for the web UI.
func (s followSource) DisplayName() string {
	names := slices.Compact(slices.Sorted(slices.Values(s.db.names)))
	if len(names) == 1 {
		return "table " + names[0]
	}
	return "tables " + strings.Join(names, ", ")
}

// LagUnit returns "bytes of WAL"; see stream.Source.
func (followSource) LagUnit() string { return "bytes of WAL" }

// RecordTest tells package stream that the end of a round is no record.
func (followSource) RecordTest() any {
	return func(e follow.Event) bool { return e.Op != follow.End }
}

// DisplayName names what the sink writes, for the web UI.
func (s typedSink[T]) DisplayName() string { return "table " + s.config.Table }

// DisplayName names what the sink writes, for the web UI.
func (m typedMirror[T]) DisplayName() string { return "table " + m.config.Table }
