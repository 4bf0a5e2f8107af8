package main

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
)

const ourModule = "github.com/askback/askback"

func newCommand() *cobra.Command {
	var replace string
	cmd := &cobra.Command{
		Use: "new DIR", Short: "Write a small topology program to start from", GroupID: groupTopologies, Args: exactly(1),
		Long: `New writes a Go module with a topology that counts words, its test, and a page on how to go on. The directory is
made; it must not have anything in it. Its name becomes that of the module and of the topology.

Where askback itself was built from a checkout, or is called inside of one, the module uses that checkout; --replace
names another. Otherwise, as after "go install" of a version, it requires the version of this askback.`,
		Example: "  askback new wordstream && cd wordstream && go test ./... && go run .",
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := newModule(cmd.Context(), args[0], replace, ownOrigin())
			if err != nil {
				return err
			}
			if err := m.write(); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "made %s. Next:\n\n  cd %[1]s\n", args[0])
			if m.Checkout == "" {
				fmt.Fprintln(cmd.OutOrStdout(), "  go mod tidy")
			}
			fmt.Fprintf(cmd.OutOrStdout(), "  go test ./...\n  go run . --kill 3\n\nREADME.md shows how to run it on a cluster.\n")
			return nil
		},
	}
	cmd.Flags().StringVar(&replace, "replace", "", "directory with the source of askback that the module is to use")
	return cmd
}

//go:embed skeleton
var skeleton embed.FS

// templates returns the files of a new module.
func templates() []*template.Template {
	return template.Must(template.New("").Delims("«", "»").ParseFS(skeleton, "skeleton/*")).Templates()
}

// A module is one that is to be written.
type module struct {
	dir      string
	Name     string // of the module and the topology
	Checkout string // directory of our source; "" if a released version is used
	Version  string
	Go       string
	Require  string // the requirements of Askback itself
}

// errNotEmpty: there is something where the module is to be.
var errNotEmpty = errors.New("is not empty: choose another directory, nothing was written")

// An origin is what this program was built from.
type origin struct {
	debug.Module
	source string // its directory; no absolute path if the program was built with -trimpath
}

func ownOrigin() origin {
	_, file, _, _ := runtime.Caller(0)
	o := origin{source: filepath.Dir(filepath.Dir(filepath.Dir(file)))}
	if info, ok := debug.ReadBuildInfo(); ok {
		o.Module = info.Main
	}
	return o
}

func newModule(ctx context.Context, dir, checkout string, from origin) (*module, error) {
	m := &module{dir: dir, Name: filepath.Base(filepath.Clean(dir)), Checkout: checkout}
	if m.Name == "." || m.Name == ".." {
		here, err := filepath.Abs(dir)
		if err != nil {
			return nil, err
		}
		m.Name = filepath.Base(here)
	}
	if err := cluster.CheckName("topology", m.Name, cluster.MaxName); err != nil {
		return nil, usage(fmt.Errorf("the directory's name is the topology's: %w", err))
	}
	if there, err := os.ReadDir(dir); err == nil && len(there) > 0 {
		return nil, usage(fmt.Errorf("%s %w", dir, errNotEmpty))
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if checkout == "" {
		m.Checkout = findCheckout(from.source)
	}
	if m.Checkout == "" {
		// Neither a version with uncommitted changes nor that of a replaced module can be downloaded.
		if from.Path != ourModule || !strings.HasPrefix(from.Version, "v") || strings.HasSuffix(from.Version, "+dirty") || from.Replace != nil {
			return nil, errors.New("this askback does not know which version it is: name a directory with its source by --replace")
		}
		m.Version, m.Go = from.Version, strings.TrimPrefix(runtime.Version(), "go")
		return m, nil
	}
	var err error
	if m.Checkout, err = filepath.Abs(m.Checkout); err != nil {
		return nil, err
	}
	return m, m.readCheckout(ctx)
}

// findCheckout returns the checkout that this program was built from, or that it is called in; "" if there is none.
// A directory of the module cache, which is named askback@VERSION, is none: other machines do not have it.
func findCheckout(source string) string {
	candidates := []string{source}
	if dir, err := os.Getwd(); err == nil {
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			candidates = append(candidates, dir)
		}
	}
	for _, dir := range candidates {
		if _, err := ourMod(dir); filepath.IsAbs(dir) && err == nil && !strings.Contains(filepath.Base(dir), "@v") {
			return dir
		}
	}
	return ""
}

// ourMod reads the go.mod of a checkout.
func ourMod(dir string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil {
		return "", err
	}
	if first, _, _ := strings.Cut(string(text), "\n"); strings.TrimSpace(first) != "module "+ourModule {
		return "", fmt.Errorf("%s is not the source of %s", dir, ourModule)
	}
	return string(text), nil
}

// readCheckout copies from our go.mod the versions of the modules that the new one needs, with any of our connectors too, so
// that it builds without a download.
func (m *module) readCheckout(ctx context.Context) error {
	text, err := ourMod(m.Checkout)
	if err != nil {
		return usage(err)
	}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) == 2 && words[0] == "go" {
			m.Go = words[1]
		}
	}
	list := exec.CommandContext(ctx, "go", append([]string{"list", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Version}}{{end}}", ourModule + "/connect/..."}, skeletonImports()...)...)
	list.Dir, list.Env = m.Checkout, append(os.Environ(), "GOWORK=off")
	var complaint bytes.Buffer
	list.Stderr = &complaint
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("find the requirements of %s: go list: %w: %s", m.Checkout, err, bytes.TrimSpace(complaint.Bytes()))
	}
	required := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		if words := strings.Fields(line); len(words) == 2 { // our own has no version
			required["\t"+words[0]+" "+words[1]+" // indirect\n"] = true
		}
	}
	m.Require = strings.Join(slices.Sorted(maps.Keys(required)), "")
	return nil
}

// ourPackage matches an import of one of our packages.
var ourPackage = regexp.MustCompile(`"(` + regexp.QuoteMeta(ourModule) + `[^"]*)"`)

// skeletonImports lists our packages that the new module imports.
func skeletonImports() (packages []string) {
	for _, page := range templates() {
		for _, match := range ourPackage.FindAllStringSubmatch(page.Root.String(), -1) {
			packages = append(packages, match[1])
		}
	}
	return packages
}

// write writes the files.
func (m *module) write() (err error) {
	files := map[string][]byte{}
	for _, page := range templates() {
		var b bytes.Buffer
		if err := page.Execute(&b, m); err != nil {
			return err
		}
		name := strings.TrimSuffix(page.Name(), ".tmpl")
		if name == "gitignore" { // go:embed leaves out files that begin with a dot
			name = ".gitignore"
		}
		files[name] = b.Bytes()
	}
	if m.Checkout != "" {
		if files["go.sum"], err = os.ReadFile(filepath.Join(m.Checkout, "go.sum")); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(m.dir, 0o755); err != nil {
		return err
	}
	var written []string
	for name, content := range files {
		path := filepath.Join(m.dir, name)
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err == nil {
			written = append(written, path)
			_, err = f.Write(content)
			err = errors.Join(err, f.Close())
		}
		if err != nil { // half a module would be in the way of the next try
			for _, path := range written {
				err = errors.Join(err, os.Remove(path))
			}
			return err
		}
	}
	return nil
}
