package browsertest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// axe is the accessibility checker that Audit runs. Its licence is the MPL, and it is larger than all pages, so npm fetches it.
const axe = "axe-core@4.11.0"

var fetchAxe = sync.OnceValues(func() (script string, err error) {
	dir, err := os.MkdirTemp("", "askback-axe-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	cmd := exec.Command("npm", "pack", axe, "--silent", "--prefer-offline", "--fetch-retries=0", "--fetch-timeout=20000")
	cmd.Dir = dir
	if err := cmd.Run(); err != nil {
		return "", err
	}
	found, err := filepath.Glob(filepath.Join(dir, "*.tgz"))
	if err != nil || len(found) != 1 {
		return "", errors.Join(err, errors.New("npm pack has made no archive"))
	}
	packed, err := os.ReadFile(found[0])
	if err != nil {
		return "", err
	}
	return unpack(packed, "package/axe.min.js")
})

// unpack returns a file of a compressed archive.
func unpack(packed []byte, name string) (string, error) {
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return "", err
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err != nil {
			return "", err
		}
		if h.Name == name {
			text, err := io.ReadAll(r)
			return string(text), err
		}
	}
}

// Audit fails the test for each violation of the WCAG and of good practice that axe finds on the page, in light and in dark. Where npm cannot
// fetch axe it does nothing but say so.
func (t *Tab) Audit() {
	t.b.t.Helper()
	script, err := fetchAxe()
	if err != nil {
		t.b.t.Logf("accessibility is not checked: npm pack %s: %v", axe, err)
		return
	}
	t.Eval(script+";0", nil)
	for scheme, rules := range map[string]string{"light": "", "dark": `, runOnly: ["color-contrast"]`} { // only colours differ
		t.emulate(scheme)
		var found []string
		t.Eval(fmt.Sprintf(`axe.run(document, {resultTypes: ["violations"]%s}).then(r => r.violations.flatMap(v => v.nodes.map(n => v.impact + " " + v.id + ": " + n.target + ": " + n.failureSummary)))`, rules), &found)
		for _, one := range found[:min(len(found), 20)] {
			t.b.t.Errorf("%s: %s", scheme, one)
		}
	}
}
