package embed

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/minio/highwayhash"
	"github.com/nats-io/nats-server/v2/server"
)

// mendChecksums completes each update of a stream that a crash has cut short. The server replaces the configuration, and then
// its checksum. If they differ at its start it passes over the stream, and makes it anew without its metadata: a job whose state
// has moved would find an empty log.
func mendChecksums(dir string) error {
	streams := streamsOf(dir)
	all, _ := os.ReadDir(streams) // what cannot be read is left to the server
	for _, stream := range all {
		name := stream.Name()
		config, _ := os.ReadFile(filepath.Join(streams, name, server.JetStreamMetaFile))
		var whole struct{ Name string }
		if json.Unmarshal(config, &whole) != nil || whole.Name != name {
			continue
		}
		key := sha256.Sum256([]byte(name))
		h, _ := highwayhash.NewDigest64(key[:]) // the key has the right length
		_, _ = h.Write(config)
		path, want := filepath.Join(streams, name, server.JetStreamMetaFileSum), hex.EncodeToString(h.Sum(nil))
		if has, err := os.ReadFile(path); err != nil || string(has) == want || len(has) > len(want) {
			continue
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0) // in place, since the disk may be full
		if err == nil {
			_, err = f.WriteString(want)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			return fmt.Errorf("complete the last update of stream %s: %w", name, err)
		}
	}
	return nil
}
