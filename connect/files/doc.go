// Package files reads the lines of text files, and writes values as lines to files, each exactly once.
//
// # The nouns
//
// A source names files by patterns. Lines makes a typed one, for package stream, and Spout one of rows, for package
// topology; both are a Source, and read alike.
//
// A sink writes one line for each value. Sink makes a typed one, and Bolt one of rows; both stage and publish alike.
//
// A part is a file of the output that is complete. A staged file, whose name ends in .tmp, holds lines that no durable
// snapshot covers yet.
//
// # A complete example
//
//	t := stream.New("errors")
//	lines := stream.From(t, "lines", files.Lines("logs/**/*.log.gz"))
//	errs := stream.Filter(lines, "errors", func(l files.Line) bool { return bytes.Contains(l.Text, []byte("ERROR")) })
//	stream.To(errs, "out", files.Sink[files.Line]("out/errors"))
//
// The same in rows:
//
//	b := topology.New("errors")
//	b.Spout("lines", files.Spout("logs/**/*.log.gz")).Fields("line")
//	b.Bolt("errors", bolt.Func(errors)).Shuffle("lines").Fields("line")
//	b.Bolt("out", files.Bolt("out/errors")).Shuffle("errors")
//
// # What a restored source reads
//
// A position holds the list of files: of each its path, its length and a checksum. So a restored task reads what its
// predecessor had listed, also from a copy at the same path on another host, and leaves alone what was added or appended
// since. It never takes a rotated or rewritten file for the old one: that is ErrChanged.
//
//   - The checksums cover about 32 MiB together: a few files whole, up to 8 MiB each, and of larger or more files both ends,
//     at least 1 KiB each. Of a file that is begun, all that was read is checked too; beyond 16 MiB only if its time of
//     modification has changed. A change between the ends of a file, where nothing was read yet, is read as it is.
//   - The list takes at most 24 KiB, which holds about a thousand files. A longer one is stored as a sketch of that size, and
//     found again among the files that are there. Then none may be gone, even if it was read, and up to 300 may differ; files
//     that were added with a later time than all on the list do not count.
//   - A task stores its list before its first line. One that was killed sooner takes the list of another task in its process,
//     or lists anew. Each worker of a cluster lists by itself, and nothing compares their lists. So where a source has
//     several tasks there, add, rename or remove no file until all have begun: others could be read twice, or never. Only a
//     new file whose name sorts last is harmless.
//
// # How a line becomes visible once
//
//	Write     buffered, then written to the staged file
//	Snapshot  the staged file is synced; it ends there, as a complete part, unless Roll or Single say otherwise
//	Commit    the part is renamed, after the snapshot that covers it is durable
//
// A restored task finds in its snapshot which staged files count, and up to which byte. It publishes the parts that were
// complete, and before its first line it removes all others that its predecessors left.
//
// A strategy that takes no snapshots of bolts (none, acker) is refused when the topology is built: under it no part would
// ever appear.
//
// # Failures
//
// A full disk, a missing permission, a file system that does not answer are outages (bolt.Outage): the task is restarted,
// with growing pauses, until the outage is over, and no value is given up. An input that has changed or is damaged, an output that
// exists already, a staged file that is lost and settings that cannot work fail the topology, with an error that names the
// file and the remedy.
//
// # The caller's duties
//
// Let the input grow, but do not change, rename or remove it while a topology reads it. Make the directory of the output, on a
// file system that all machines share which may run the task. Give each sink a path of its own.
package files
