package rules

// FilesByName reports whether the source of files knows a file by its name and length alone. Release 0.1 decompressed
// a file if its name ended in .gz, and took all other bytes as they were: a byte order mark was part of the first line,
// and only a line feed ended one. It read a file once for each of its links, and the staged files of sinks like any
// others. Its position held no list of the files, only a fingerprint of their names and lengths.
func (r Rules) FilesByName() bool { return r == First }

// FollowsFilesApart reports whether each task of files.Follow lists for itself, and takes a file by its
// first record alone. Release 0.2 did so, and would read a file again that another task has.
func (r Rules) FollowsFilesApart() bool { return r.upTo(Sixth) }

// ContainersAreText reports whether a format of text is given the lines of an Avro or Parquet file, as in release 0.2.
func (r Rules) ContainersAreText() bool { return r.upTo(Sixth) }

// IgnoresFolderColumns reports whether a field stays zero whose column is only in the name of a folder, as up to
// release 0.3.
func (r Rules) IgnoresFolderColumns() bool { return r.upTo(Seventh) }

// RefusesXZAndZip reports whether files.DeadLetters gives up an archive in xz, lz4 or zip, as up to release 0.3.
func (r Rules) RefusesXZAndZip() bool { return r.upTo(Seventh) }
