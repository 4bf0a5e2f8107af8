package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"
)

// archive packs files and directories, by their names in the archive, below a directory of that name. Nothing of this machine goes
// into it: neither owners nor times, nor modes but whether a file is a program.
func archive(name string, at time.Time, content map[string]string) ([]byte, error) {
	var b bytes.Buffer
	zip, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	out := tar.NewWriter(zip)
	for _, as := range slices.Sorted(maps.Keys(content)) {
		from := content[as]
		err := filepath.WalkDir(from, func(file string, e fs.DirEntry, err error) error { // in the order of names
			if err != nil || e.IsDir() {
				return err
			}
			below, err := filepath.Rel(from, file)
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			text, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			packed := path.Join(as, filepath.ToSlash(below))
			if path.Ext(packed) == ".md" {
				text = []byte(withoutSourceLinks(packed, string(text), content))
			}
			mode := int64(0o644)
			if info.Mode()&0o100 != 0 {
				mode = 0o755
			}
			head := tar.Header{
				Name: path.Join(name, packed), Mode: mode, Size: int64(len(text)), ModTime: at, Format: tar.FormatUSTAR,
			}
			if err := out.WriteHeader(&head); err != nil {
				return err
			}
			_, err = out.Write(text)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("pack %s: %w", from, err)
		}
	}
	err = errors.Join(out.Close(), zip.Close())
	return b.Bytes(), err
}

// A component is a module in the form of CycloneDX.
type component struct {
	Type    string `json:"type"`
	Name    string `json:"name"`
	Version string `json:"version"`
	PURL    string `json:"purl"`
}

func componentOf(kind, module, version string) component {
	return component{Type: kind, Name: module, Version: version, PURL: "pkg:golang/" + module + "@" + version}
}

// modules lists the modules that a program contains, and the Go that it was built with, as CycloneDX 1.5.
func modules(program, version string) ([]byte, error) {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return nil, err
	}
	all := []component{componentOf("library", "std", info.GoVersion)}
	for _, m := range info.Deps {
		m = cmp.Or(m.Replace, m)
		all = append(all, componentOf("library", m.Path, m.Version))
	}
	text, err := json.MarshalIndent(map[string]any{
		"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "components": all,
		"metadata": map[string]any{"component": componentOf("application", info.Main.Path, version)},
	}, "", "  ")
	return append(text, '\n'), err
}
