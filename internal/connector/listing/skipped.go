package listing

import (
	"cmp"
	"context"
	"log/slog"
	"path"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/guest"
)

// markers are the names that tools put beside the data. Nobody expects records from them.
var markers = []string{
	"_success*", "_temporary", "_metadata", "_common_metadata", "_started_*", "_committed_*", "_delta_log",
	"_spark_metadata", "_change_data", "_symlink_format_manifest", "_askback", "_$folder$", ".hoodie",
	".spark-staging*", ".hive-staging*", ".*.crc", ".keep", ".gitkeep", ".gitignore", ".git", ".ds_store", "._*",
	"..*", ".snapshot", ".nfs*", "~$*", ".~lock.*", ".*.sw?", ".ssh", ".bash*", ".profile", ".cache", ".stfolder",
	".emptyfolderplaceholder",
}

// IsMarker reports whether a name, or a folder in a path with slashes, is known to hold no data.
func IsMarker(names string) bool {
	for name := range strings.SplitSeq(strings.ToLower(names), "/") {
		fits := func(marker string) bool {
			is, _ := path.Match(marker, name) // all markers are valid
			return is
		}
		if slices.ContainsFunc(markers, fits) {
			return true
		}
	}
	return false
}

// Skipped logs the names that a source leaves out by its own rule, each once.
type Skipped struct {
	told  map[uint64]bool
	first string // of those since the last Tell
	count int
}

// mostSkipped bounds the memory of a Skipped. After so many names the user knows.
const mostSkipped = 10_000

// Add notes a key for the next Tell.
func (s *Skipped) Add(r Round, key string) {
	hash := keyHash(key)
	if s.told[hash] || len(s.told) == mostSkipped || !r.Mine(key) {
		return
	}
	if s.told == nil {
		s.told = map[uint64]bool{}
	}
	s.told[hash] = true
	s.first = cmp.Or(s.first, key)
	s.count++
}

// Tell logs the new keys. Why says what is wrong with a name, and what to do.
func (s *Skipped) Tell(ctx context.Context, address func(key string) string, why string) {
	if s.count > 0 {
		guest.Of(ctx).Log(slog.LevelInfo, "a name is skipped, since "+why, "name", address(s.first), "names", s.count)
	}
	s.first, s.count = "", 0
}
