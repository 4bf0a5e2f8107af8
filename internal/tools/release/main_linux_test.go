package main

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// A release has the commit, and nothing of the machine: neither its settings of Go, nor ignored
// files, nor the archives of the targets before. The checkout is a small one.
func TestReleaseIsTheCommit(t *testing.T) {
	suite.System(t)
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	sh(t, ".", `mkdir -p cmd/askback docs deploy/systemd
		touch README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md LICENSE NOTICE go.sum docs/a deploy/systemd/a
		printf 'module github.com/askback/askback\ngo 1.26.0\n' > go.mod
		echo 'package askback' > askback.go
		echo 'package main; import "os"; func main() { os.Mkdir(os.Args[2], 0o755) }' > cmd/askback/main.go
		echo .env > .gitignore
		git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm first && git tag v0.9.0
		touch deploy/.env`)
	here := "linux/" + runtime.GOARCH
	refused := func(want string, targets ...string) {
		t.Helper()
		if err := release("dist", targets); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("error %v, want %q", err, want)
		}
	}
	refused("deploy/.env", here)
	must.Do(t, os.Remove("deploy/.env"))
	refused("linux/x64", "linux/x64") // and it leaves no directory in the way

	clone, linked := must.Get(os.Getwd()), t.TempDir()
	sh(t, ".", "git worktree add -q --detach "+linked)
	t.Chdir(linked)
	refused("root of a clone", here)
	t.Chdir(clone)

	t.Setenv("GOFLAGS", "-tags=mine")
	t.Setenv("GOAMD64", "v3")
	must.Do(t, release("dist", []string{here, here})) // the second replaces the first, and needs no other compilation
	refused("dist exists", here)
	sh(t, "dist", "sha256sum -c SHA256SUMS && tar xzf *.tar.gz --strip-components=1")
	info := must.Get(buildinfo.ReadFile(filepath.Join("dist", "bin", "askback")))
	if text := info.String(); info.Main.Version != "v0.9.0" || strings.Contains(text, "mine") || strings.Contains(text, "GOAMD64=v3") {
		t.Errorf("the program was built as\n%s", text)
	}
}
