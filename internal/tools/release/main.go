// Command release makes the archives of a release. Each target gets one with the programs, their
// manual pages and completions, all of deploy, the README with the manual, and the licences. Its
// askback contains the library's source, for "askback new".
// Beside it go a list of its modules (CycloneDX) and the SHA-256 of all files.
//
//	go run ./internal/tools/release -out dist
//
// The same commit gives the same bytes, on any machine with the Go of go.mod.
package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/library"
)

func main() {
	out := flag.String("out", "dist", "directory to make")
	targets := flag.String("targets", "linux/amd64,linux/arm64", "operating systems and processors, separated by commas")
	flag.Parse()
	if err := release(*out, strings.Split(*targets, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// pinned overrides the settings of the user's Go that would change a program. Go takes an empty
// GOFLAGS for unset, and would then read that of "go env -w".
var pinned = []string{"GOFLAGS=-trimpath", "GOWORK=off", "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off"}

func release(out string, targets []string) error {
	if _, err := os.Lstat(out); err == nil {
		return fmt.Errorf("%s exists; --out names a new directory", out)
	}
	if err := checkClean(); err != nil {
		return err
	}
	seconds, err := output("git", "log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	at, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return err
	}
	version, err := output("git", "describe", "--tags", "--always")
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	share := filepath.Join(work, "share")
	if _, err := output("go", "run", "./cmd/askback", "manuals", share); err != nil {
		return err
	}
	overlay, err := embedLibrary(work)
	if err != nil {
		return err
	}
	// Files in out would count as changes of the checkout, and the next target's version as dirty.
	made := filepath.Join(work, "made")
	if err := os.Mkdir(made, 0o755); err != nil {
		return err
	}
	var sums strings.Builder
	for _, target := range targets {
		name := "askback-" + version + "-" + strings.ReplaceAll(target, "/", "-")
		bin := filepath.Join(work, name)
		system, processor, ok := strings.Cut(target, "/")
		if !ok {
			return fmt.Errorf("target %q: want one such as %s/%s", target, runtime.GOOS, runtime.GOARCH)
		}
		if err := build("./cmd/...", bin, overlay, append([]string{"GOOS=" + system, "GOARCH=" + processor}, pinned...)...); err != nil {
			return err
		}
		program := filepath.Join(bin, "askback")
		if system == "windows" {
			program += ".exe"
		}
		list, err := modules(program, version)
		if err != nil {
			return err
		}
		content := fromCheckout()
		content["bin"], content["share"] = bin, share
		packed, err := archive(name, time.Unix(at, 0), content)
		if err != nil {
			return err
		}
		for file, data := range map[string][]byte{name + ".tar.gz": packed, name + ".cdx.json": list} {
			if err := os.WriteFile(filepath.Join(made, file), data, 0o644); err != nil {
				return err
			}
		}
		fmt.Fprintf(&sums, "%x  %s.tar.gz\n%x  %[2]s.cdx.json\n", sha256.Sum256(packed), name, sha256.Sum256(list))
	}
	fmt.Print(sums.String())
	if err := os.WriteFile(filepath.Join(made, "SHA256SUMS"), []byte(sums.String()), 0o644); err != nil {
		return err
	}
	return os.CopyFS(out, os.DirFS(made))
}

// checkClean returns an error if an archive would contain anything but the commit, or lack its version.
func checkClean() error {
	if info, err := os.Stat(".git"); err != nil || !info.IsDir() {
		return errors.New("run this in the root of a clone: in a linked worktree or a submodule, Go does not give the programs their version")
	}
	for _, args := range [][]string{nil, append([]string{"--ignored", "--"}, slices.Collect(maps.Values(fromCheckout()))...)} {
		changed, err := output("git", append([]string{"status", "--porcelain", "--untracked-files=normal"}, args...)...)
		if err != nil {
			return err
		} else if changed != "" {
			return fmt.Errorf("commit or remove these files:\n%s", changed)
		}
	}
	return nil
}

// fromCheckout returns the files and directories of the checkout that each archive contains, by
// their names in the archive. Documents keep their paths, so that the README's links work there.
func fromCheckout() map[string]string {
	content := map[string]string{"systemd": "deploy/systemd"}
	for _, name := range []string{
		"README.md", "docs", "deploy", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "NOTICE",
	} {
		content[name] = name
	}
	return content
}

// embedLibrary packs the library into a directory, and returns the overlay by which a build finds it
// in cmd/askback. So the checkout stays clean, and the programs get its version.
func embedLibrary(dir string) (overlay string, err error) {
	packed, err := library.Pack(context.Background(), ".")
	if err != nil {
		return "", err
	}
	file, overlay := filepath.Join(dir, "library.zip"), filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{"cmd/askback/" + library.Embedded: file}})
	return overlay, errors.Join(err, os.WriteFile(file, packed, 0o644), os.WriteFile(overlay, text, 0o644))
}

// build builds programs into a directory.
func build(programs, dir, overlay string, env ...string) error {
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=true", "-overlay", overlay, "-o", dir+"/", programs)
	cmd.Env = append(os.Environ(), env...)
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build with %v: %w\n%s", env, err, text)
	}
	return nil
}

// output returns what a command prints, without the last line break.
func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), pinned...)
	text, err := cmd.Output()
	if err != nil {
		if failed := (*exec.ExitError)(nil); errors.As(err, &failed) {
			err = fmt.Errorf("%w: %s", err, failed.Stderr)
		}
		return "", fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(text)), nil
}
