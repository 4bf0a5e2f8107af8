package follow

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/plaintext"
)

// unpack returns the text of the first size bytes of an archive.
func unpack(ctx context.Context, file *os.File, size int64) (io.Reader, error) {
	var head [512]byte
	n, err := file.ReadAt(head[:], 0)
	if plaintext.Compressed(head[:n]) {
		return plaintext.Decompress(io.NewSectionReader(cancellable{ctx, file}, 0, size))
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return nil, errMoved
}

type cancellable struct {
	ctx context.Context
	io.ReaderAt
}

func (r cancellable) ReadAt(p []byte, at int64) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.ReaderAt.ReadAt(p, at)
}

// isDamage reports whether an error of an archive's text is the fault of its content.
func isDamage(ctx context.Context, err error) bool {
	return err != nil && err != errMoved && !errors.Is(err, fsys.ErrOutside) &&
		ctx.Err() == nil && !errors.As(err, new(*fs.PathError))
}
