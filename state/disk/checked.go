package disk

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A checked reads a local file. It withholds the last bytes of one that is not as it was written, so
// that no reader takes it for whole.
type checked struct {
	file   *os.File
	want   changelog.Content
	size   int64
	sum    *xxhash.Digest
	report func(error) error // gets each error, and returns the one for the reader
}

func openChecked(path string, want changelog.Content, report func(error) error) (io.ReadCloser, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, report(err)
	}
	return &checked{file: file, want: want, sum: xxhash.New(), report: report}, nil
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.file.Read(p)
	_, _ = c.sum.Write(p[:n]) // it never fails
	switch c.size += int64(n); {
	case err != nil && err != io.EOF:
		return 0, c.report(err)
	case (err != nil || c.size >= c.want.Size) && c.sum.Sum64() != c.want.Sum:
		return 0, c.report(fmt.Errorf("the checksum of %s does not match", c.file.Name()))
	}
	return n, err
}

func (c *checked) Close() error { return c.file.Close() }

// verify returns an error unless a file has some content.
func verify(path string, want changelog.Content) error {
	r, err := openChecked(path, want, func(err error) error { return err })
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, r, make([]byte, 128<<10)) // Discard alone reads 8 KiB at a time
	return errors.Join(err, r.Close())
}
