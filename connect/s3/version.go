package s3

import (
	"context"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/listing"
)

// Watch reads each content of a key once. Another ETag proves another content only if both are hashes of the content.
// They are not after a multipart upload, or under SSE-KMS or SSE-C.

// leastMultipart is the least size of an upload with several parts.
const leastMultipart = 5 << 20

type sizedKey struct {
	key  string
	size int64
}

// readVersions returns the ETags of the objects that the task has read to their end, and knows by name.
func readVersions(known connect.Known[position]) map[sizedKey]string {
	read := map[sizedKey]string{}
	for name, at := range known.Positions {
		if id := idOf(name); at.File.Done {
			read[sizedKey{id.Key, at.File.Size}] = id.Version
		}
	}
	return read
}

// checkVersion refuses a new version of an object that may only repeat the one that was read.
func (in *input) checkVersion(ctx context.Context, o *listing.Object, read map[sizedKey]string) error {
	before, named := read[sizedKey{o.Key, o.Size}]
	if !in.refusesRisks || in.rereadChanged || in.tidies() || !named && !in.lister.ReadAtThatSize(o) {
		return nil
	}
	inParts := strings.Contains(before+o.Version, "-") || !named && o.Size > leastMultipart
	if !inParts {
		encrypted, err := in.bucket.HasOpaqueETag(ctx, o.Key)
		if bucket.Missing(err) { // its reader finds that
			return nil
		}
		if !encrypted {
			return err
		}
	}
	doubt := fmt.Errorf("%s was read, and has been written again with the same size: its ETag does not tell "+
		"whether the content is new, as under SSE-KMS or after a multipart upload", in.bucket.Address(o.Key))
	const remedy = "if it is the same, leave it out with Exclude; " +
		"to read each such version whole, declare RereadChanged"
	return bolt.Permanent(failure.WithRemedy(doubt, remedy))
}
