// Package files reads the records of files, follows files that grow, and writes values to files, each
// exactly once. The manual is docs/connect/files.md.
//
// # The nouns
//
// A source names files by patterns. Read decodes their records with a format, and ends. Follow does
// the same for files that grow, appear and are rotated, and never ends. Lines emits undecoded lines
// for package stream, and Spout for package topology; both are a Source, and read alike.
//
// Watch reads each finished file that is put into a folder.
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
// # Where the work is done
//
// This package has the API, and each job has a package below internal:
//
//	linesource  Lines and Spout       read     Read        watch     Watch
//	follow      Follow                logjoin  JoinLog     filesink  Sink, Bolt and Write
//
// Package fsys has what they share: patterns, lists, opened files and errors.
//
// # Goroutines
//
// Follow watches its directories until its task is closed, or until the end of a local run in which
// several tasks share the watch. Up to three goroutines decode a
// large batch.
package files
