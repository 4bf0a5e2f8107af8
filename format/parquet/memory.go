package parquet

import (
	"fmt"
	"math"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/base/sizes"
)

// This file has the bounds within which a file is read. The comment of the package states them.

// The bytes that one file may hold: its footer, and a page and the dictionary of each column.
const (
	leastRoom = 128 << 20
	// A file gets at most baseRoom bytes, and roomPerStored for each of its own. So no small file takes much, and a
	// table of some hundred columns is still read: as pyarrow writes them, each takes up to 5 MiB.
	baseRoom      = 1 << 30
	roomPerStored = 16
)

// What the structs of a file take, in bytes, rounded up.
const (
	entryBytes  = 96   // an entry of a list in the footer
	columnBytes = 1024 // a column: its schema and its reader
)

// Pages may unpack to baseRoom bytes, and so many more for each byte of the file and of the rows. A page can hold
// any amount that no row uses, and would cost time without end.
const (
	plainPerStored = 1000 // about the most that gzip achieves
	plainPerRow    = 16
)

// maxPaths bounds the paths of all columns together, in bytes. Each repeats the names of its groups.
const maxPaths = 32 << 20

// roomOfFile returns the bytes that a file of some size may hold.
func roomOfFile(size int64) int {
	return int(min(shareOfMemory(), baseRoom+roomPerStored*min(size, 1<<40), math.MaxInt))
}

// shareOfMemory follows the process, since honest files have large pages too: those of DuckDB reach 100 MB.
// It is half of Go's memory limit. Without one the collector lets the heap double, so it is a third of what there is.
func shareOfMemory() int64 {
	if _, limit := capacity.Heap(); limit > 0 {
		return max(limit/2, leastRoom)
	}
	share := int64(baseRoom) // where the memory is not known
	if memory := capacity.Memory(); memory > 0 {
		share = memory / 3
	}
	if data := capacity.Data(); data > 0 {
		share = min(share, data/3)
	}
	return max(share, leastRoom)
}

// errNoRoom returns the error of a file in which something needs more than room bytes.
func errNoRoom(what string, room int) error {
	remedy := "write the file with smaller pages or row groups"
	if int64(room) >= shareOfMemory() {
		remedy = "resume with more memory, and raise GOMEMLIMIT if it is set; or " + remedy
	}
	return fmt.Errorf("%s more than %d MiB of memory (%s)", what, room>>20, remedy)
}

// reserve returns an empty slice with a capacity of at least n, which is the old one if that has it.
// Size is the bytes of an element.
func reserve[E any](u *unpacker, old []E, n, size int) ([]E, error) {
	if n <= cap(old) {
		return old[:0], nil
	}
	n += min(n/4, 256<<10) // the next page may be a little larger
	if n > u.room/size || u.held+(n-cap(old))*size > u.room {
		return nil, errNoRoom("the footer, and a page and the dictionary of each column, take", u.room)
	}
	u.held += (n - cap(old)) * size
	return make([]E, 0, n), nil
}

// countPage notes a page before it is unpacked.
func (u *unpacker) countPage(stored, plain int) error {
	u.credit += plainPerStored*int64(stored) - int64(plain)
	if u.credit < 0 {
		return fmt.Errorf("its pages unpack to more than %d times their size, and its rows use little of that: "+
			"write the file anew", plainPerStored)
	}
	return nil
}

// pathBytes returns the length of the paths of a node and of all below it. Above is that of its parent's.
func (n *node) pathBytes(above int64) int64 {
	own := above + 1 + int64(len(n.name))
	all := own
	for _, f := range n.fields {
		all += f.pathBytes(own)
	}
	return all
}

// share gives a node and all below it one allowance.
func (n *node) share(a *sizes.Allowance) {
	n.allowance = a
	for _, f := range n.fields {
		f.share(a)
	}
}

// spend notes that the value of a node takes some bytes.
func (n *node) spend(bytes int) error {
	if err := n.allowance.Take(bytes); err != nil {
		return n.errorf("%w", err)
	}
	return nil
}
