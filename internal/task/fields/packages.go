package fields

import (
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

const module = "github.com/askback/askback"

// isOwn reports whether the user has written a package. "" is that of types without a name.
func (c *catalog) isOwn(pkg string) bool {
	if isLibrary(pkg) {
		return false
	}
	return pkg == "" || pkg == "main" || repository(pkg) == c.home || within(pkg, mainModule())
}

var mainModule = sync.OnceValue(func() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		return build.Main.Path
	}
	return ""
})

// repository returns the part of a package's path that its module shares, as far as the path tells.
func repository(pkg string) string {
	parts := strings.Split(strings.TrimSuffix(pkg, "_test"), "/")
	if !strings.Contains(parts[0], ".") {
		return parts[0]
	}
	return strings.Join(parts[:min(3, len(parts))], "/")
}

// isLibrary reports whether a package is a part of Askback whose types look after their own fields. Examples,
// benchmarks and tests are user code.
func isLibrary(pkg string) bool {
	dir, ours := strings.CutPrefix(pkg, module+"/")
	if !ours || strings.HasSuffix(dir, "_test") {
		return pkg == module
	}
	return within(dir, "bolt", "spout", "state", "stream", "table", "topology", "tuple", "connect", "format", "faults",
		"internal/connector", "internal/operator", "internal/keyed", "internal/codec", "internal/recovery") ||
		dir == "internal/task"
}

// within reports whether a package is one of some, or below one.
func within(pkg string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		rest, ok := strings.CutPrefix(pkg, root)
		return ok && (rest == "" || rest[0] == '/')
	})
}

func packageOf(user any) string {
	t := reflect.TypeOf(user)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath()
}
