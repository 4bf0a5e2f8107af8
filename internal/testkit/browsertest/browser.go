// Package browsertest opens pages in a real Chromium, for tests.
//
//	tab := browsertest.Start(t).Open("http://127.0.0.1:8080")
//	tab.Until(`document.querySelector("h1") !== null`)
//
// It speaks the DevTools protocol over two pipes, so it needs no driver, no port and no goroutine.
package browsertest

import (
	"bufio"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// timeout bounds each command, and each wait.
const timeout = time.Minute

// A Browser is a running Chromium. It belongs to the goroutine of its test, and ends with it.
type Browser struct {
	t    *testing.T
	to   *os.File
	from *os.File
	read *bufio.Reader
	last int // id of the last command
	// complaints are errors of scripts and of the page, by session: exceptions, and what the content security policy has forbidden.
	complaints map[string][]string
}

// Start starts Chromium. Without one the test is skipped, unless it runs in CI.
func Start(t *testing.T) *Browser {
	t.Helper()
	suite.Uses(t, "a browser")
	path, err := exec.LookPath("chromium")
	switch {
	case err != nil:
		suite.Lacks(t, "there is no chromium to open the page with: install the Debian package chromium")
	case testing.Short():
		t.Skip("a browser takes seconds")
	}
	commands, to, err := os.Pipe()
	must.Do(t, err)
	from, answers, err := os.Pipe()
	must.Do(t, err)
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + filepath.Join(t.TempDir(), "profile"), "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--hide-scrollbars",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // it does not start as root otherwise
	}
	cmd := exec.Command(path, args...)
	cmd.ExtraFiles = []*os.File{commands, answers}
	must.Do(t, cmd.Start())
	_, _ = commands.Close(), answers.Close()
	b := &Browser{t: t, to: to, from: from, read: bufio.NewReader(from), complaints: map[string][]string{}}
	t.Cleanup(func() {
		b.call("", "Browser.close", nil, nil)
		_ = cmd.Wait() // it may end by a signal of its own
		_, _ = to.Close(), from.Close()
	})
	return b
}

// A message is a command, an answer or an event.
type message struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *struct {
		Message string `json:"message"`
	} `json:"error,omitempty"`
}

// call sends a command, and fails the test if the browser rejects it.
func (b *Browser) call(session, method string, params, result any) {
	b.t.Helper()
	must.Do(b.t, b.try(session, method, params, result))
}

// try sends a command and reads until its answer comes. The error is the browser's rejection.
func (b *Browser) try(session, method string, params, result any) error {
	b.t.Helper()
	b.last++
	text, err := json.Marshal(params)
	must.Do(b.t, err)
	if params == nil {
		text = []byte("{}")
	}
	check := func(err error) {
		if b.t.Helper(); err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
	}
	_, err = b.to.Write(append(must.Get(json.Marshal(message{ID: b.last, Session: session, Method: method, Params: text})), 0))
	check(cmp.Or(err, b.from.SetReadDeadline(time.Now().Add(timeout))))
	var m message
	for m.ID != b.last {
		line, err := b.read.ReadBytes(0)
		check(err)
		m = message{}
		check(json.Unmarshal(line[:len(line)-1], &m))
		if m.Method == "Log.entryAdded" || m.Method == "Runtime.exceptionThrown" {
			b.complaints[m.Session] = append(b.complaints[m.Session], string(m.Params))
		}
	}
	if m.Error != nil {
		return fmt.Errorf("%s: %s", method, m.Error.Message)
	}
	if result != nil {
		check(json.Unmarshal(m.Result, result))
	}
	return nil
}

// A Tab shows a page.
type Tab struct {
	b       *Browser
	session string
}

// Open opens a page in a tab of its own.
func (b *Browser) Open(url string) *Tab {
	b.t.Helper()
	var made struct{ TargetID, SessionID string }
	b.call("", "Target.createTarget", map[string]any{"url": "about:blank"}, &made)
	b.call("", "Target.attachToTarget", map[string]any{"targetId": made.TargetID, "flatten": true}, &made)
	tab := &Tab{b, made.SessionID}
	for _, domain := range []string{"Page", "Runtime", "Log"} {
		tab.call(domain+".enable", nil, nil)
	}
	tab.resize(wide)
	tab.Go(url)
	return tab
}

func (t *Tab) call(method string, params, result any) {
	t.b.t.Helper()
	t.b.call(t.session, method, params, result)
}

// Go shows another page in the tab, and returns when it is there.
func (t *Tab) Go(url string) {
	t.b.t.Helper()
	var answer struct {
		Error string `json:"errorText"`
	}
	t.call("Page.navigate", map[string]any{"url": url}, &answer)
	if answer.Error != "" {
		t.b.t.Fatalf("%s: %s", url, answer.Error)
	}
	t.Until(`document.readyState === "complete"`)
}

// Follow waits for a link or button that matches the selector and begins with the text, clicks it, and returns when the next page is loaded.
func (t *Tab) Follow(selector, text string) {
	t.b.t.Helper()
	element := fmt.Sprintf(`[...document.querySelectorAll(%q)].find(e => e.textContent.startsWith(%q))`, selector, text)
	t.Until(`(e => e && (window.leaving = true, setTimeout(() => e.click())))(` + element + `)`) // the answer precedes the click
	t.Until(`!window.leaving && document.readyState === "complete"`)
}

// Press presses the key Tab or Enter.
func (t *Tab) Press(key string) {
	t.b.t.Helper()
	code := map[string]int{"Tab": '\t', "Enter": '\r'}[key]
	for _, event := range []string{"keyDown", "keyUp"} {
		t.call("Input.dispatchKeyEvent", map[string]any{"type": event, "key": key, "windowsVirtualKeyCode": code, "text": string(rune(code))}, nil)
	}
}

// Script allows or forbids the scripts of pages. Eval works without them, but timers do not.
func (t *Tab) Script(allowed bool) {
	t.b.t.Helper()
	t.call("Emulation.setScriptExecutionDisabled", map[string]any{"value": !allowed}, nil)
}

// Eval returns the value of a JavaScript expression in result, as JSON does. It waits for a promise.
func (t *Tab) Eval(expression string, result any) {
	t.b.t.Helper()
	if err := t.eval(expression, result); err != nil {
		t.b.t.Fatalf("%.1000s: %v", expression, err)
	}
}

func (t *Tab) eval(expression string, result any) error {
	t.b.t.Helper()
	var answer struct {
		Result struct {
			Value json.RawMessage `json:"value"`
		} `json:"result"`
		Exception json.RawMessage `json:"exceptionDetails"`
	}
	err := t.b.try(t.session, "Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true, "awaitPromise": true}, &answer)
	switch {
	case err != nil:
		return err
	case answer.Exception != nil:
		return fmt.Errorf("exception %s", answer.Exception)
	case result == nil:
		return nil
	}
	return json.Unmarshal(answer.Result.Value, result)
}

// Until waits until an expression is true. It tries again after an error, since the tab may be between two pages.
func (t *Tab) Until(expression string) {
	t.b.t.Helper()
	for deadline := time.Now().Add(timeout); ; time.Sleep(20 * time.Millisecond) {
		is := false
		err := t.eval("!!("+expression+")", &is)
		if is {
			return
		}
		if time.Now().After(deadline) {
			text := ""
			t.Eval("document.body.innerText", &text)
			t.b.t.Fatalf("not within %v: %s (error: %v); the page is\n%.4000s", timeout, expression, err, text)
		}
	}
}

// Complaints returns the errors of the page so far, and what its content security policy has forbidden.
func (t *Tab) Complaints() []string {
	t.Eval("0", nil) // reads what has come
	return t.b.complaints[t.session]
}

// wide is the width of a tab in pixels.
const wide = 1280

func (t *Tab) resize(width int) {
	t.b.t.Helper()
	t.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < wide}, nil)
}

// emulate shows the page as to somebody who prefers a colour scheme.
func (t *Tab) emulate(scheme string) {
	t.b.t.Helper()
	t.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// shots is where pictures go.
var shots = flag.String("shots", "", "directory for pictures of the pages that tests open: light, dark and narrow")

// Shoot writes pictures of the whole page, if the flag -shots names a directory for them.
func (t *Tab) Shoot(name string) {
	t.b.t.Helper()
	if *shots == "" {
		return
	}
	must.Do(t.b.t, os.MkdirAll(*shots, 0o755))
	for _, of := range []struct {
		name, scheme string
		width        int
	}{{"dark", "dark", wide}, {"narrow", "light", 390}, {"light", "light", wide}} {
		t.emulate(of.scheme)
		t.resize(of.width)
		var shot struct {
			Data []byte `json:"data"` // Base64 in JSON
		}
		t.call("Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": true}, &shot)
		must.Do(t.b.t, os.WriteFile(filepath.Join(*shots, name+"-"+of.name+".png"), shot.Data, 0o644))
	}
}

// Figures returns the figures of the tables in the page of package web: by the row's subject, and by the name of the field in JSON.
func (t *Tab) Figures() (all map[string]map[string]string) {
	t.b.t.Helper()
	t.Eval(`Object.fromEntries([...document.querySelectorAll("tr[data-of]")].map(row => [row.dataset.of, Object.fromEntries(
		[...row.closest("table").querySelectorAll("th[data-field]")].map(head => [head.dataset.field, row.cells[head.cellIndex].textContent.replaceAll(",", "")]))]))`, &all)
	return all
}
