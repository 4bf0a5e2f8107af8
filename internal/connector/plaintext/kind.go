package plaintext

import (
	"archive/tar"
	"bytes"
	"errors"
)

const headBytes = 512 // a header of tar

const (
	utf16LE = "UTF-16LE"
	utf16BE = "UTF-16BE"
	utf32LE = "UTF-32LE"
	utf32BE = "UTF-32BE"
)

// AddedKind returns the kind of an archive that only files.Follow took up to release 0.3; else "".
func AddedKind(head []byte) string {
	switch kind := kindOf(head); kind {
	case "xz", "lz4", "zip":
		return kind
	}
	return ""
}

// magic has the beginnings of formats; the first that fits counts. Each has a byte that begins no text, or is long enough
// to be none: "PK" and "BZh9" are not.
var magic = []struct{ begins, kind string }{
	{"\xff\xfe\x00\x00", utf32LE},
	{"\x00\x00\xfe\xff", utf32BE},
	{"\xff\xfe", utf16LE},
	{"\xfe\xff", utf16BE},
	{"\x1f\x8b", "gzip"},
	{"\x28\xb5\x2f\xfd", "zstd"},
	{"\xfd7zXZ\x00", "xz"},
	{"PK\x03\x04", "zip"},
	{"PK\x05\x06", "zip without a file"},
	{"PK\x07\x08", "zip in several volumes"},
	{"7z\xbc\xaf\x27\x1c", "7z"},
	{"Rar!\x1a\x07", "rar"},
	{"\x04\x22\x4d\x18", "lz4"},
	{"\x02\x21\x4c\x18", "legacy lz4"}, // nothing marks its end
	{"\x1f\x9d", "compress (.Z)"},
	{"LZIP\x01", "lzip"},
	{"\x89LZO\x00", "lzop"},
	{"\xff\x06\x00\x00sNaPpY", "snappy"},
	{"\xff\x06\x00\x00S2sTwO", "s2"},
	{"MSCF\x00\x00\x00\x00", "cab"},
}

// kindOf names the format of a content by its beginning; "" if it knows none.
func kindOf(head []byte) string {
	at := func(i int, s string) bool { return len(head) >= i+len(s) && string(head[i:i+len(s)]) == s }
	for _, m := range magic {
		if at(0, m.begins) {
			return m.kind
		}
	}
	switch {
	case at(1, "\x2a\x4d\x18") && head[0]&0xf0 == 0x50: // a skippable frame, with which pzstd begins
		return "zstd"
	case at(0, "BZh") && (at(4, "1AY&SY") || at(4, "\x17\x72\x45\x38\x50\x90")) && '1' <= head[3] && head[3] <= '9': // a block, or the end
		return "bzip2"
	case at(0, "\x5d\x00\x00") && at(5, "\xff\xff\xff\xff\xff\xff\xff\xff"):
		return "lzma"
	case (at(257, "ustar\x00") || at(257, "ustar  \x00")) && len(head) >= headBytes && isTarHeader(head[:headBytes]):
		return "tar"
	}
	return ""
}

// isTarHeader reports whether a block is a valid header. The blocks that it announces may be missing.
func isTarHeader(block []byte) bool {
	_, err := tar.NewReader(bytes.NewReader(block)).Next()
	return !errors.Is(err, tar.ErrHeader)
}
