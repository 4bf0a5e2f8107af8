package plaintext

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/testkit/must"
)

type rangedText struct {
	io.Reader
	Ranged
}

// decoded returns the text before the error, which must not depend on the size of reads.
func decoded(t *testing.T, content []byte) (string, error) {
	t.Helper()
	var texts [2][]byte
	var errs [2]error
	for i, through := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.DataErrReader} {
		var r io.Reader
		text := rangedText{through(bytes.NewReader(content)), bytes.NewReader(content)}
		if r, errs[i] = Decode(text); errs[i] == nil {
			texts[i], errs[i] = io.ReadAll(through(r))
		}
	}
	if !bytes.Equal(texts[0], texts[1]) || (errs[0] == nil) != (errs[1] == nil) {
		t.Fatalf("%q is %q, %v, or else %q, %v", content, texts[0], errs[0], texts[1], errs[1])
	}
	return string(texts[0]), errs[0]
}

func saved(name string) []byte {
	files := savedtest.Files()
	return files[slices.IndexFunc(files, func(f savedtest.File) bool { return f.Name == name })].Content
}

func TestTextIsNoArchive(t *testing.T) {
	for _, text := range []string{
		"", "P", "PK", "PKW,LKW\n1,2\n", "BZ", "BZh", "BZh9", "BZh91AY is a name\n", "BZh01AY&SY\n", "7z", "Rar!\n", "LZIP\n", "MSCF,1\n", "P*M\n", "]\n", "(\n",
		"\x1f", "\xff", "\xfe\n", "a\x00b\x00", "caf\xe9\n", Mark + "a", strings.Repeat("x", 257) + "ustar\x00" + strings.Repeat("x", 300),
	} {
		if got, err := decoded(t, []byte(text)); got != text || err != nil || !Verbatim([]byte(text)) {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}

func TestArchivesAreRefusedByName(t *testing.T) {
	tarred := func(name string, format tar.Format) string {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		must.Do(t, errors.Join(w.WriteHeader(&tar.Header{Name: name, Format: format}), w.Close()))
		return b.String()
	}
	for _, tt := range [][2]string{
		{"zip without a file", "PK\x05\x06\x00\x00"}, {"7z", "7z\xbc\xaf\x27\x1c"},
		{"legacy lz4", "\x02\x21\x4c\x18\x64"},
		{"lzma", "\x5d\x00\x00\x80\x00\xff\xff\xff\xff\xff\xff\xff\xff"}, {"tar", tarred("a", tar.FormatUSTAR)},
		{"tar", tarred("a", tar.FormatGNU)}, {"tar", tarred(strings.Repeat("a", 200), tar.FormatGNU)},
		{"tar", tarred("ä", tar.FormatPAX)},
	} {
		for _, content := range [][]byte{[]byte(tt[1]), savedtest.Gzip([]byte(tt[1]))} {
			var archive *ArchiveError
			if _, err := decoded(t, content); !errors.As(err, &archive) || archive.Kind != tt[0] {
				t.Errorf("%s: error %v", tt[0], err)
			}
		}
	}
	content := []byte("a")
	for range maxLayers + 1 {
		content = savedtest.Gzip(content)
	}
	if _, err := decoded(t, content); err == nil {
		t.Error("there is no end to compression within compression")
	}
}

// Two members are cut at each byte, and have each byte changed. None of that passes for the whole text, or for another.
func TestDamageIsLoud(t *testing.T) {
	text := strings.Join(savedtest.Lines(), "\n") + "\n"
	for kind, magic := range map[string]int{"gzip": 2, "zstd": 4, "bzip2": 10, "xz": 6, "lz4": 4} {
		member := saved("lf-utf8-" + kind)
		both := slices.Concat(member, member)
		step := 1
		if kind == "bzip2" || kind == "xz" { // each try clears megabytes
			step = 7
		}
		for n := magic; n < len(both); n += step {
			got, err := decoded(t, both[:n])
			if !strings.HasPrefix(text+text, got) || (err == nil) != (n == len(member)) || err != nil && !strings.Contains(err.Error(), kind) {
				t.Errorf("%s, cut after %d of twice %d bytes: %d bytes of text, error %v", kind, n, len(member), len(got), err)
			}
			changed := slices.Clone(both)
			changed[n] ^= 0x10
			if got, err := decoded(t, changed); err == nil && got != text+text {
				t.Errorf("%s, byte %d changed: no error, and the text is %q", kind, n, got)
			}
		}
		if got, err := decoded(t, both); got != text+text || err != nil {
			t.Errorf("%s, two members: %q, %v", kind, got, err)
		}
		if _, err := decoded(t, append(both, "more text\n"...)); err == nil {
			t.Errorf("%s: text behind the end is dropped", kind)
		}
	}
}

// Package xz misses a cut between the parts of a stream, which all lie at multiples of four bytes.
func TestXZIsCutAtItsParts(t *testing.T) {
	whole := savedtest.XZ([]byte("a\n"))
	for n := 8; n < len(whole); n += 4 {
		if got, err := decoded(t, whole[:n]); err == nil {
			t.Errorf("cut after %d of %d bytes: %q and no error", n, len(whole), got)
		}
	}
	if got, err := decoded(t, append(whole, 0, 0, 0, 0)); got != "a\n" || err != nil {
		t.Errorf("with padding: %q, %v", got, err)
	}
}

func TestZip(t *testing.T) {
	const text = "one\ntwo\n"
	archive := func(headers ...zip.FileHeader) []byte {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for _, h := range headers {
			file := must.Get(w.CreateHeader(&h))
			if !strings.HasSuffix(h.Name, "/") {
				must.Get(io.WriteString(file, text))
			}
		}
		must.Do(t, w.Close())
		return b.Bytes()
	}
	for _, whole := range [][]byte{
		archive(zip.FileHeader{Name: "logs/"}, zip.FileHeader{Name: "logs/a"}),
		archive(zip.FileHeader{Name: "../a", Method: zip.Deflate}),
		savedtest.Zip(savedtest.Gzip([]byte(text))),
	} {
		if got, err := decoded(t, whole); got != text || err != nil {
			t.Errorf("%q, %v", got, err)
		}
		for n := 4; n < len(whole); n++ {
			if got, err := decoded(t, whole[:n]); err == nil {
				t.Errorf("cut after %d of %d bytes: %q and no error", n, len(whole), got)
			}
			changed := slices.Clone(whole)
			changed[n] ^= 0x10
			if got, err := decoded(t, changed); err == nil && got != text {
				t.Errorf("byte %d changed: no error, and the text is %q", n, got)
			}
		}
	}
	finder := zip.FileHeader{Name: "__MACOSX/._a"} // it does not count
	for kind, content := range map[string][]byte{
		"zip with 2 files":           archive(zip.FileHeader{Name: "a"}, zip.FileHeader{Name: "b"}, finder),
		"zip with a password":        archive(zip.FileHeader{Name: "a", Flags: 1}),
		"zip within another archive": savedtest.Gzip(savedtest.Zip([]byte(text))),
	} {
		var refused *ArchiveError
		if _, err := decoded(t, content); !errors.As(err, &refused) || refused.Kind != kind {
			t.Errorf("%s: error %v", kind, err)
		}
	}
}

func TestWideText(t *testing.T) {
	for content, want := range map[string]string{
		"\xff\xfea\x00b":                                "UTF-16LE is cut short",
		"\xfe\xff\x00a\xd8\x3d":                         "UTF-16BE is cut short",
		"\xff\xfea\x00\x3d\xd8b\x00":                    "0xd83d is no character",
		"\xff\xfe\x00\x00a\x00\x00\x00\x00\x00\x11\x00": "UTF-32LE: 0x110000 is no character",
	} {
		if got, err := decoded(t, []byte(content)); got != Mark+"a" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is read as %q, %v", content, got, err)
		}
	}
	// U+FFFD is a character like any other, and does not hide an invalid one behind it.
	got, err := decoded(t, []byte("\xfe\xff\xd8\x3d\xde\x00\xff\xfd\xdc\x00\x00a"))
	if got != Mark+"\U0001F600\uFFFD" || err == nil || err.Error() != "decode UTF-16BE: 0xdc00 is no character" {
		t.Errorf("%q, %v", got, err)
	}
	// Pairs of code units lie across the ends of buffers.
	got, err = decoded(t, []byte("\xff\xfe"+strings.Repeat("\x3d\xd8\x00\xde", 20_000)))
	if got != Mark+strings.Repeat("\U0001F600", 20_000) || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}
