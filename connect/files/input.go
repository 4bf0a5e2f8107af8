package files

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/askback/askback/internal/base/failure"
)

// input is what the tasks of a source share in one process, over all their incarnations.
//
// A task finds its files by their numbers, so all tasks must have the same names on their lists. A task settles on a list
// before its first line: on that of its position, if it has one; else on the one that another task has settled on; else on
// that of the files which are there now.
type input struct {
	lineOptions
	selection

	mu       sync.Mutex
	listed   map[bool]*fileList // the files that this process has found, by fileList.byName
	restored *fileList          // of the last manifest that was decoded
	agreed   *fileList          // the first that a task has settled on
	agreedBy int                // that task
	present  map[int]bool       // the tasks that are known to bring no list of their own
}

// lineOptions are the rules by which a file becomes lines.
type lineOptions struct {
	keepEmpty, keepCR bool
	raw               bool
	maxLine, maxPiece int
	maxLineGiven      bool
	batch             int // bytes that one call of Next emits, about
	cut               bool
	cutMax            int
	cutAt             func(b []byte) int
}

// expand lists the files, once. An error is not kept: the next incarnation tries again.
func (in *input) expand(byName bool) (*fileList, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if list := in.listed[byName]; list != nil {
		return list, nil
	}
	list, err := in.list(byName)
	if err != nil {
		return nil, final(err)
	}
	in.listed[byName] = list
	return list, nil
}

// restore returns the list of a manifest.
func (in *input) restore(manifest []byte) (*fileList, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, list := range []*fileList{in.listed[false], in.agreed, in.restored} {
		if list != nil && bytes.Equal(list.manifest, manifest) {
			return list, nil
		}
	}
	list, err := in.decode(manifest)
	if err == nil {
		in.restored = list
	}
	return list, err
}

// attend notes that a task brings no list of its own.
func (in *input) attend(index int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.present[index] = true
}

// propose returns the list for a task that brings none of its own: the one that is agreed on, which is the proposed one if
// there is none yet. It returns nil while fewer than quorum tasks attend, since one of the others may bring a list.
func (in *input) propose(index int, list *fileList, quorum int) *fileList {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.agreed == nil && len(in.present) >= quorum {
		in.agreed, in.agreedBy = list, index
	}
	return in.agreed
}

// insist notes the list of a task that can take no other.
func (in *input) insist(index int, list *fileList) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case in.agreed == nil || in.agreedBy == index:
		in.agreed, in.agreedBy = list, index
	case in.agreed.names != list.names:
		differ := fmt.Errorf("%w: task %d of the source began with %d files, and task %d with %d that are not the same",
			ErrChanged, in.agreedBy, len(in.agreed.files), index, len(list.files))
		return failure.WithRemedy(differ, listAnew)
	}
	return nil
}
