// Package keyed is the engine of keyed state. Package state is its typed shell, and states what the
// owners of maps and stores may rely on.
//
// The types of the shell are defined as those of the engine, without their methods. So the runtime
// reaches what programs do not see by a conversion that the compiler checks, such as
// (*keyed.Map)(m). Store, Map and Disk must have no exported or embedded field: it would be public.
//
// A Map knows keys and values by their addresses. Its entries lie in pages, in the order of their
// insertion, which numbers them; a hash index finds them by key. The first change of an entry after
// a snapshot, or after a Watch has copied it, goes through touch. Later ones cost one comparison.
//
// A Store is stored in one of three forms:
//
//   - Small state is part of its task's snapshots, as a full one and increments (snapshot.go,
//     restore.go, format.go).
//   - After InMemory it is written to the files of package changelog (large*.go).
//   - After OnDisk too, and each map is a cache (cache*.go) over an Engine (disk*.go). Package
//     state/disk has the engine, so that other programs do not link it.
//
// All three encode values alike (value.go), and read those of earlier types (stored.go) and of
// earlier formats (former.go).
//
// The entries that user code makes have Homes: the hashes by which their tuples are routed, as a
// Caller tells them. A rescale moves each entry by its home.
//
// Those maps also allow for changes that user code makes through what it has read (user.go). A Journal
// undoes the changes of a call that has failed.
//
// A store, its maps and their watches belong to one goroutine.
package keyed
