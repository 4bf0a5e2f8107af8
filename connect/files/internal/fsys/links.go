package fsys

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/askback/askback/internal/base/failure"
)

// FenceFor returns the fence within which a source opens a file that it has found. There is none for a path that a
// pattern spells, nor if only this user and root can make links on the way from the pattern's folder to the file.
func (s Selection) FenceFor(path string) Fence {
	if s.FollowLinks || s.Spells(path) {
		return Fence{}
	}
	fence, below := Fence{Dir: filepath.Dir(path)}, "."
	for _, pattern := range s.Patterns { // the outermost folder counts
		of := FenceOf(pattern)
		rel, err := filepath.Rel(of.Dir, filepath.Dir(path))
		if err == nil && filepath.IsLocal(rel) && (below == "." || len(rel) > len(below)) {
			fence, below = of, rel
		}
	}
	dir := fence.Dir
	for name := range strings.SplitSeq("."+string(filepath.Separator)+below, string(filepath.Separator)) {
		dir = filepath.Join(dir, name)
		info, err := os.Stat(dir)
		if err == nil && !othersCanWrite(info) {
			continue
		}
		if !fence.holds(dir) { // a trusted link has led here
			return Fence{Dir: dir}
		}
		return fence
	}
	return Fence{}
}

// holds reports whether a directory is within the fence.
func (f Fence) holds(dir string) bool {
	real, err := realPath(f.Dir)
	if err == nil {
		_, err = Yard{real: real}.resolve(dir)
	}
	return err == nil
}

// OutsideError is the error of a file that FenceFor keeps a source from opening.
func OutsideError(path string) error {
	const remedy = "remove the link or leave it out with Exclude, name its target in a pattern, " +
		"or declare FollowLinks if you trust all who write to the folder"
	return failure.WithRemedy(fmt.Errorf("%s: %w, to which other users can write", path, ErrOutside), remedy)
}
