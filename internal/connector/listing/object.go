package listing

import (
	"cmp"
	"context"
	"iter"
)

// An Object is a file or an object, with one content.
type Object struct {
	ID
	Size int64
	// Time is that of its modification, in nanoseconds since 1970, by the clock of its store.
	Time int64
	// Born is when a file was made, which a new name does not change. It is 0 in a store without renames.
	Born int64
	// Identity is a hash of what tells a file from all others under any name. It is 0 if there is none.
	Identity uint64
	// Skip says that the source does not read it.
	Skip bool
	// Of belongs to the store.
	Of any
}

// An ID tells objects apart.
type ID struct {
	Key     string
	Version string // changes with the content
}

// A Store yields pages of the objects whose keys follow after, in the order of the keys. It may stop behind the key
// last, unless that is "". An error ends it.
type Store func(ctx context.Context, after, last string) iter.Seq2[[]Object, error]

// A stamp is a place in the order in which objects are read. The zero value is before all of them.
type stamp struct {
	time int64
	key  string
}

func (o *Object) stamp() stamp { return stamp{o.Time, o.Key} }

func (a stamp) isSet() bool { return a.key != "" }

func (a stamp) compare(b stamp) int {
	if !a.isSet() || !b.isSet() {
		return cmp.Compare(a.key, b.key)
	}
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.key, b.key))
}

func (a stamp) before(b stamp) bool { return a.compare(b) < 0 }

func later(a, b stamp) stamp {
	if a.before(b) {
		return b
	}
	return a
}

// Compare orders objects as they are read: the oldest first, and then by key.
func Compare(a, b *Object) int { return a.stamp().compare(b.stamp()) }

// A fingerprint is a hash of an object's key, with one of its version in the lowest bits. The digests in
// notes of release 0.4 are made of these.
type fingerprint uint64

func (id ID) fingerprint() fingerprint {
	key := hashText(fnvBasis, id.Key)
	both := hashText(key, id.Version)
	return fingerprint(scatter(key)&^versionBits | scatter(both)&versionBits)
}

const (
	fnvBasis    = 14695981039346656037
	fnvPrime    = 1099511628211
	versionBits = 1<<22 - 1
)

func hashText(sum uint64, text string) uint64 {
	for i := range len(text) {
		sum = (sum ^ uint64(text[i])) * fnvPrime
	}
	return sum
}

// scatter lets each bit of a hash depend on all others. Keys often differ only in their last digit.
func scatter(sum uint64) uint64 {
	sum = (sum ^ sum>>32) * 0x9e3779b97f4a7c15
	sum = (sum ^ sum>>29) * 0x9e3779b97f4a7c15
	return sum ^ sum>>32
}

// A digest stands for a set of objects. Each is added to one bin, whose lowest 16 bits count them. So the difference
// of two digests tells how many objects a bin has gained, and which one if it is just one.
type digest [16]uint64

func (f fingerprint) bin() int     { return int(scatter(uint64(f)) & 15) }
func (f fingerprint) term() uint64 { return scatter(uint64(f))&^0xffff | 1 }

func (d *digest) add(f fingerprint) { d[f.bin()] += f.term() }

// IdentityOf returns the Object.Identity of a file that some numbers describe.
func IdentityOf(numbers ...uint64) uint64 {
	sum := uint64(fnvBasis)
	for _, n := range numbers {
		sum = scatter(sum ^ n)
	}
	return max(sum, 1)
}
