package compat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// pack returns a directory as a compressed archive, without times, owners and pipes.
func pack(t *testing.T, dir string) []byte {
	var packed bytes.Buffer
	z := must.Get(gzip.NewWriterLevel(&packed, gzip.BestCompression))
	w := tar.NewWriter(z)
	must.Do(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		h := &tar.Header{Name: name, Mode: int64(must.Get(d.Info()).Mode().Perm()), Typeflag: tar.TypeDir}
		var content []byte
		if d.Type().IsRegular() {
			content = must.Get(os.ReadFile(filepath.Join(dir, name)))
			h.Typeflag, h.Size = tar.TypeReg, int64(len(content))
		} else if !d.IsDir() {
			return nil
		}
		must.Do(t, w.WriteHeader(h))
		_, err = w.Write(content)
		return err
	}))
	must.Do(t, w.Close())
	must.Do(t, z.Close())
	return packed.Bytes()
}

// unpack returns a temporary directory with the files of a compressed archive.
func unpack(t *testing.T, archive []byte) string {
	dir := t.TempDir()
	unpackTo(t, archive, dir)
	return dir
}

func unpackTo(t *testing.T, archive []byte, dir string) {
	r := tar.NewReader(must.Get(gzip.NewReader(bytes.NewReader(archive))))
	var content []byte
	for {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		must.Do(t, err)
		switch path, mode := filepath.Join(dir, h.Name), h.FileInfo().Mode().Perm(); h.Typeflag {
		case tar.TypeDir:
			must.Do(t, os.MkdirAll(path, mode))
		case tar.TypeReg:
			content = slices.Grow(content[:0], int(h.Size))[:h.Size]
			must.Get(io.ReadFull(r, content))
			must.Do(t, os.WriteFile(path, content, mode))
		}
	}
}
