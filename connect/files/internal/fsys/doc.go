// Package fsys has what the sources and the sink of package files share.
//
//	find.go     a Selection: patterns, and what they match
//	list.go     a Listing: the files that are there, each with its length and a checksum
//	opened.go   an Opened file, which checks that its bytes are those that were listed
//	text.go     its text, decompressed and in UTF-8
//	stat.go     what the file system says of a file
//	fence.go    access that no link leads out of a directory
//	links.go    which files get such a fence
//	overlap.go  refuses a topology that would read its own output
//	error.go    the errors, and which of them are outages
package fsys
