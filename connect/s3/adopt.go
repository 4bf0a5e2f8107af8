package s3

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"
)

// adoptChunks makes a head agree with the chunks that exist. It is for a head that was removed, and for any head on a
// store without conditional writes, where a replaced task may have put an older one back. A chunk that the head does
// not list may have the only copy of its records, so it becomes a part of its own, at the risk of duplicates.
func (o *output) adoptChunks(ctx context.Context, h *head) error {
	var found []chunks
	there := map[string]bool{}
	for c, err := range o.staging.bucket.List(ctx, o.chunkDir()) {
		if err != nil {
			return err
		}
		epoch, writer, n, is := o.parseChunkKey(c.Key)
		if is {
			h.Epoch = max(h.Epoch, epoch)
			found = append(found, chunks{writer, n, n})
			there[c.Key] = true
		}
	}
	// With fewer records a part must not replace its objects. One that is not published stays, and Publish reports it.
	var kept []part
	for _, p := range h.Parts {
		published := false
		if slices.ContainsFunc(o.keysOf(p), func(key string) bool { return !there[key] }) {
			var err error
			if published, err = o.isPublished(ctx, p); err != nil {
				return err
			}
		}
		if !published {
			kept = append(kept, p)
		}
	}
	h.Parts = kept
	for _, c := range found {
		if !h.lists(c.Writer, c.First) {
			o.begin(h, "adopted", time.Now()).Chunks = []chunks{c}
		}
	}
	return nil
}

// isPublished reports whether the table has an object of a part, which may have been sealed since.
func (o *output) isPublished(ctx context.Context, p part) (bool, error) {
	name := p.Name
	if p.Open != "" {
		name += "-"
	}
	for object, err := range o.bucket.List(ctx, o.prefix) {
		if err != nil || strings.HasPrefix(path.Base(object.Key), name) {
			return err == nil, err
		}
	}
	return false, nil
}
