package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
)

// The same content gives the same bytes, whoever owns it and whenever it was written.
func TestArchive(t *testing.T) {
	var packed [][]byte
	at := time.Unix(1_700_000_000, 0)
	for i, mode := range []os.FileMode{0o755, 0o700} {
		dir := t.TempDir()
		must.Do(t, os.Mkdir(filepath.Join(dir, "b"), mode))
		for _, name := range []string{"b/two", "one"} {
			file := filepath.Join(dir, name)
			must.Do(t, os.WriteFile(file, []byte(name), mode))
			must.Do(t, os.Chtimes(file, time.Time{}, time.Unix(int64(i), 0)))
		}
		all, err := archive("x-1", at, map[string]string{"bin": dir, "LICENSE": "../../../LICENSE"})
		must.Do(t, err)
		packed = append(packed, all)
	}
	if !bytes.Equal(packed[0], packed[1]) {
		t.Error("two archives of the same content differ")
	}
	zip, err := gzip.NewReader(bytes.NewReader(packed[0]))
	must.Do(t, err)
	var names []string
	for files := tar.NewReader(zip); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must.Do(t, err)
		if names = append(names, h.Name); !h.ModTime.Equal(at) || h.Uid != 0 || (h.Mode == 0o755) != strings.Contains(h.Name, "bin/") {
			t.Errorf("%+v", h)
		}
	}
	if got := strings.Join(names, " "); got != "x-1/LICENSE x-1/bin/b/two x-1/bin/one" {
		t.Error(got)
	}
}

// Each link of each page in an archive leads to a file in that archive.
func TestLinksInArchive(t *testing.T) {
	t.Chdir("../../..")
	packed := must.Get(archive("x", time.Unix(1_700_000_000, 0), fromCheckout()))
	has := map[string]bool{}
	pages := map[string]string{}
	for files := tar.NewReader(must.Get(gzip.NewReader(bytes.NewReader(packed)))); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must.Do(t, err)
		for name := h.Name; name != "."; name = path.Dir(name) {
			has[name] = true
		}
		if path.Ext(h.Name) == ".md" {
			pages[h.Name] = string(must.Get(io.ReadAll(files)))
		}
	}
	if !strings.Contains(pages["x/README.md"], "](docs/README.md)") {
		t.Fatal("the archive lacks a README.md that links to the manual")
	}
	code := regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	localLink := regexp.MustCompile(`\]\(([\w./-]+)[)#]`)
	for name, page := range pages {
		for _, link := range localLink.FindAllStringSubmatch(code.ReplaceAllString(page, ""), -1) {
			if !has[path.Join(path.Dir(name), link[1])] {
				t.Errorf("%s links to %s, which the archive lacks", name, link[1])
			}
		}
	}
}

func TestWithoutSourceLinks(t *testing.T) {
	const kept = "[a](b.md#c) [d](#e) [f](https://example.org/g) `h[T](../x)`\n```go\ni[T](../y)\n```\n"
	const page = kept + "[the `Set[T]`\ntype](../msgid/set.go), [`bolt`](../bolt)"
	const want = kept + "the `Set[T]`\ntype (`msgid/set.go` in the source), `bolt`"
	got := withoutSourceLinks("docs/a.md", page, fromCheckout())
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// The list of modules has those of a program, here of this test, with their versions.
func TestModules(t *testing.T) {
	program, err := os.Executable()
	must.Do(t, err)
	text, err := modules(program, "v1")
	must.Do(t, err)
	var list struct {
		Format     string `json:"bomFormat"`
		Components []component
	}
	must.Do(t, json.Unmarshal(text, &list))
	if list.Format != "CycloneDX" || len(list.Components) == 0 || !strings.HasPrefix(list.Components[0].Version, "go1") {
		t.Errorf("%s", text)
	}
}
