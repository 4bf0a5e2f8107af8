// Notices writes the file NOTICE: each module that is part of our programs or is linked into programs that use our packages, with
// its version and the text of its licence.
//
//	go run -C tools ./notices           writes NOTICE
//	go run -C tools ./notices -check    fails if NOTICE is not what would be written
//
// Both fail for a module whose licence is not found, not recognized, or not one that lets programs under any licence contain it.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// allowed are the licences, by SPDX identifier, that ask for no more than that their text is passed on.
var allowed = []string{"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT"}

const file = "NOTICE"

func main() {
	check := flag.Bool("check", false, "compare the file with what would be written")
	flag.Parse()
	if err := run(*check); err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
}

func run(check bool) error {
	if err := os.Chdir(".."); err != nil { // from the module of the tools to Askback's
		return err
	}
	modules, err := linked("./...")
	if err != nil {
		return err
	}
	text, err := notice(modules)
	if err != nil {
		return err
	}
	if !check {
		return os.WriteFile(file, text, 0o644)
	}
	if have, err := os.ReadFile(file); err != nil {
		return err
	} else if !bytes.Equal(have, text) {
		return errors.New(file + " is out of date: run go run -C tools ./notices, and commit it")
	}
	fmt.Printf("    %d modules, licences %s\n", len(modules), strings.Join(allowed, ", "))
	return nil
}

// A module is one whose packages are linked.
type module struct {
	Path, Version, Dir string
	Main               bool
}

// targets are the systems that docs/guides/install.md names. Each links some modules that the others do not.
var targets = []string{"linux/amd64", "linux/arm64", "darwin/arm64", "windows/amd64"}

// linked returns the modules whose packages our packages import on any target, themselves or by others; those of tests and
// tools are left out.
func linked(packages string) (modules []module, err error) {
	for _, target := range targets {
		more, err := linkedOn(target, packages)
		if err != nil {
			return nil, err
		}
		modules = append(modules, more...)
	}
	slices.SortFunc(modules, func(a, b module) int { return strings.Compare(a.Path, b.Path) })
	return slices.Compact(modules), nil
}

// linkedOn returns the module of each such package on one target.
func linkedOn(target, packages string) (modules []module, err error) {
	var complaints bytes.Buffer
	system, processor, _ := strings.Cut(target, "/")
	lenient := fmt.Sprint("-e=", system != "linux")                                         // some packages for tests exist only on Linux
	cmd := exec.Command("go", "list", lenient, "-tags=", "-deps", "-json=Module", packages) // as users build, whatever GOFLAGS says
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=1"), &complaints
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, complaints.Bytes())
	}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct{ Module *module }
		if err := d.Decode(&p); err == io.EOF {
			break
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		if m := p.Module; m != nil && !m.Main {
			modules = append(modules, *m)
		}
	}
	return modules, nil
}

// notice returns the text of the file. It reports all modules that are not allowed.
func notice(modules []module) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString("Programs made with Askback contain the modules below, each under its own licence. Made by go run -C tools ./notices.\n")
	var errs []error
	for _, m := range modules {
		name, text, err := licence(m)
		if err != nil {
			errs = append(errs, fmt.Errorf("module %s %s: %w", m.Path, m.Version, err))
			continue
		}
		fmt.Fprintf(&b, "\n%s\n%s %s, %s\n\n%s\n", strings.Repeat("=", 80), m.Path, m.Version, name, bytes.TrimSpace(text))
	}
	return b.Bytes(), errors.Join(errs...)
}

// licenceFile matches the names of files with a licence or with notices that it asks to pass on.
var licenceFile = regexp.MustCompile(`(?i)^(licen[sc]e|copying|notice)(\.(md|txt))?$`)

// licence returns the identifier and the text of a module's licence.
func licence(m module) (name string, text []byte, err error) {
	entries, err := os.ReadDir(m.Dir)
	if err != nil {
		return "", nil, fmt.Errorf("read it: %w; run go mod download", err)
	}
	for _, e := range entries {
		if e.IsDir() || !licenceFile.MatchString(e.Name()) {
			continue
		}
		part, err := os.ReadFile(filepath.Join(m.Dir, e.Name()))
		if err != nil {
			return "", nil, err
		}
		text = append(append(text, bytes.TrimSpace(part)...), '\n', '\n')
		for _, match := range licensecheck.Scan(part).Match {
			if !slices.Contains(allowed, match.ID) {
				return "", nil, fmt.Errorf("%s has the licence %s; allowed are %s", e.Name(), match.ID, strings.Join(allowed, ", "))
			}
			if !strings.Contains(name, match.ID) {
				name = strings.TrimPrefix(name+" and "+match.ID, " and ")
			}
		}
	}
	if name == "" {
		return "", nil, errors.New("no licence is recognized in it")
	}
	return name, text, nil
}
