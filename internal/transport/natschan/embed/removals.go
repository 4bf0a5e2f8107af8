package embed

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// streamsOf returns the directory of a store's streams.
func streamsOf(dir string) string {
	return filepath.Join(dir, server.JetStreamStoreDir, server.DEFAULT_GLOBAL_ACCOUNT, "streams")
}

// finishRemovals removes what an ended server has given up. The server renames a deleted stream, and
// the messages of a purged one, and removes them in goroutines that its shutdown does not await:
// files would vanish under whoever copies the store next. What cannot be removed is left to the next start.
func finishRemovals(dir string) {
	streams := streamsOf(dir)
	all, _ := os.ReadDir(streams)
	for _, stream := range all {
		rest := filepath.Join(streams, stream.Name())
		if !strings.HasPrefix(stream.Name(), ".") { // no stream has a dot in its name
			rest = filepath.Join(rest, "__msgs__")
		}
		_ = os.RemoveAll(rest)
	}
	// These two go with the last stream.
	for _, parent := range []string{streams, filepath.Dir(streams)} {
		if is, err := os.Lstat(parent); err == nil && is.IsDir() {
			_ = os.Remove(parent) // only if it is empty
		}
	}
}
