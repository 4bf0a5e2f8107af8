// Package files reads the records of files, follows files that grow, and writes values to files, each
// exactly once. The manuals are docs/connect/files.md, follow.md and logs.md: options, guarantees,
// failures, limits and errors.
//
// # The nouns
//
// A source names files by patterns. Read decodes their records with a format, and ends. Follow does
// the same for files that grow, appear and are rotated, and never ends. Lines emits undecoded lines
// for package stream, and Spout for package topology; both are a Source, and read alike.
//
// Watch reads each finished file that is put into a folder, and a fence keeps it from following links out of that.
// JoinLog joins the lines of logs to entries, such as stack traces.
//
// A sink writes one line for each value. Sink makes a typed one, and Bolt one of rows.
//
// A part is a file of the output that is complete. A staged file, whose name ends in .tmp, holds
// lines that are not published yet.
//
// # An example
//
//	t := stream.New("errors")
//	lines := stream.From(t, "lines", files.Lines("logs/**/*.log.gz"))
//	errs := stream.Filter(lines, "errors", func(l files.Line) bool {
//		return bytes.Contains(l.Text, []byte("ERROR"))
//	})
//	stream.To(errs, "out", files.Sink[files.Line]("out/errors"))
//
// # The caller's duties
//
// Let the input grow, but do not change it, and rename or remove it only under Follow. Make the
// directory of the output, on a file system that all machines share which may run the task. Give
// each sink a path of its own.
//
// # What a restored Source reads
//
// A position holds the list of files: of each its path, its length and a checksum. So a restored
// task reads what its predecessor had listed, also from a copy at the same path on another host.
// A rotated or rewritten file is ErrChanged.
//
//   - The checksum of a large file covers both its ends, at least 1 KiB each. Of a file that is
//     begun, all that was read is checked too; beyond 16 MiB only if its time of modification has
//     changed.
//   - The list takes at most 24 KiB. A longer one is stored as a sketch of that size, from which
//     the list is found again among the files that are there.
//   - A task stores its list before its first line. One that was killed sooner takes the list of
//     another task in its process, or lists anew. Nothing compares the lists of two processes.
//
// # How Follow tells files apart
//
// What a log has held between two rotations is a generation, and is read as one partition. Its
// position holds an inode and checksums of its text. Each listing finds the file that holds it now:
//
//	the same inode, birth and text    the original, under any name
//	the same text, no live name       a copy or an archive
//	the same text, the log's name     a replacement, as rsync makes it
//
// A file that holds no known generation, and is no copy of one that is still there, begins a new one.
//
//	survey.go      looks at the files           kin.go         orders new ones by names and times
//	match.go       gives generations homes      continuity.go  warns or fails where a proof is missing
//	tracker.go     repeats both until sure      listing.go     gives each task its partitions
//	successors.go  finds unseen generations     family.go      orders logs that may be rotated files
//
// # How a line becomes visible once
//
//	Write     buffered, then written to the staged file
//	Snapshot  the staged file is synced; the part ends there, unless Roll, RollEvery or Single say otherwise
//	Commit    the part is renamed, after the snapshot that covers it is durable
//
// A restored task finds in its snapshot which staged files count, and up to which byte. It
// publishes the parts that were complete, and before its first line it removes all others that its
// predecessors left.
//
// With folders, the staged file has the lines of all of them. The snapshot that ends the part splits it
// into a file for each folder, and Commit renames these; see spool.go. That snapshot also makes the
// files of a format such as Parquet from the staged records; see pack.go.
//
// A savepoint counts on staged files in the same way. If one is gone, the start tells which published
// file has its lines, or how many bytes are lost. No start writes those lines again.
//
// # Goroutines
//
// Follow watches its directories until its task is closed, or until the end of a local run in which
// several tasks share the watch. Up to three goroutines decode a
// large batch.
package files
