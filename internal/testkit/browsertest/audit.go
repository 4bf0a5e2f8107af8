package browsertest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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
	archive, err := cmd.Output()
	if err != nil {
		return "", err
	}
	text, err := exec.Command("tar", "-xzOf", filepath.Join(dir, strings.TrimSpace(string(archive))), "package/axe.min.js").Output()
	return string(text), err
})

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
