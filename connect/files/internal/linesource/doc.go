// Package linesource is the source of files.Lines and files.Spout. The tasks of one process share an Input, which has
// the options and the list of files. A Reader reads the files of one task, and has its position.
//
// # What a restored task reads
//
// A position holds the list of files: of each its path, its length and a checksum. So a restored
// task reads what its predecessor had listed, also from a copy at the same path on another host.
// A rotated or rewritten file is fsys.ErrChanged.
//
//   - The checksum of a large file covers both its ends, at least 1 KiB each. Of a file that is
//     begun, all that was read is checked too; beyond 16 MiB only if its time of modification or its
//     inode has changed.
//   - The list takes at most 24 KiB. A longer one is stored as a sketch of that size, from which
//     the list is found again among the files that are there.
//   - A task stores its list before its first line. One that was killed sooner takes the list of
//     another task in its process, or lists anew. Nimbus compares the names on the lists
//     of different processes, and fails the topology if they differ; see package facts.
package linesource
