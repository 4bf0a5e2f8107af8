package wordcheck

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/internal/connector/plaintext"
)

// isWord holds the bytes that words are made of: a word is a maximal run of them.
var isWord = func() (is [256]bool) {
	for c := range is {
		is[c] = '0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z' || c == '_'
	}
	return is
}()

// sequential counts the words of the input in the plainest way, without any part of the runtime.
func sequential(s *settings) (map[string]int64, error) {
	files, err := inputFiles(s.paths)
	if err != nil {
		return nil, err
	}
	counts := make(map[string]int64)
	for file := range files {
		if err := countFile(counts, file, int64(s.passes)); err != nil {
			return nil, err
		}
	}
	return counts, nil
}

// countFile adds n to counts for each word of a file.
func countFile(counts map[string]int64, path string, n int64) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	r, err := plaintext.Decode(f)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if err := countWords(counts, r, n); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// countWords adds n to counts for each word that r has. It keeps a piece of the input and one word in memory.
func countWords(counts map[string]int64, r io.Reader, n int64) error {
	piece := make([]byte, 64<<10)
	r = io.MultiReader(r, strings.NewReader(" ")) // which ends the last word
	var word []byte
	for {
		got, err := r.Read(piece)
		for _, c := range piece[:got] {
			if isWord[c] {
				word = append(word, c)
			} else if len(word) > 0 {
				counts[string(word)] += n
				word = word[:0]
			}
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// inputFiles lists what the paths name, each file under one of its links.
func inputFiles(paths []string) (map[string]bool, error) {
	files := make(map[string]bool)
	seen := make(map[int64][]fs.FileInfo) // by size
	onlyGo := len(paths) == 0
	if onlyGo {
		root, err := goRoot()
		if err != nil {
			return nil, err
		}
		paths = []string{root}
	}
	for _, path := range paths {
		found := []string{path}
		if _, err := os.Stat(path); err != nil {
			if found, err = doublestar.FilepathGlob(path, doublestar.WithFilesOnly()); err != nil {
				return nil, err
			}
		}
		for _, f := range found {
			// A directory that a path names is followed even if it is a link.
			if real, err := filepath.EvalSymlinks(f); err == nil {
				f = real
			}
			err := filepath.WalkDir(f, func(p string, d fs.DirEntry, err error) error {
				if err != nil {
					return err
				}
				info, err := os.Stat(p)
				if err != nil || !info.Mode().IsRegular() || onlyGo && !strings.HasSuffix(p, ".go") {
					return nil
				}
				if !slices.ContainsFunc(seen[info.Size()], func(other fs.FileInfo) bool { return os.SameFile(info, other) }) {
					files[p], seen[info.Size()] = true, append(seen[info.Size()], info)
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

// goRoot returns the directory of Go's own source.
func goRoot() (string, error) {
	out, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("find Go's own source (give paths instead): %w", err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), "src"), nil
}
