// Package follow is the source of files.Follow: it reads files that grow, appear and are rotated. An Input is one
// task's part. The tasks of one process share a tracker, which knows where each text is now.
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
// A listing compares only both ends of a text. A reader that goes on in another file compares all that it has read.
//
//	survey.go      looks at the files           kin.go         orders new ones by names and times
//	match.go       gives generations homes      continuity.go  fails where records are lost
//	tracker.go     repeats both until sure      listing.go     gives each task its partitions
//	successors.go  finds unseen generations     family.go      orders logs that may be rotated files
package follow
