// Package stack arranges the stack of a recovered panic for the author of the code that panicked.
package stack

import (
	"runtime/debug"
	"strings"
	"sync"
)

// ownModule is the module whose frames are not the user's.
const ownModule = "github.com/askback/askback"

// UserPrefix begins the line that names the user's frame.
const UserPrefix = "at "

// mainModule returns the module of the program; "" if that is unknown.
var mainModule = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return info.Main.Path
})

// UserFirst rewrites what debug.Stack has returned during a recover. The first line names the
// innermost frame of the user's code, if there is one. The frames from the panic outwards follow,
// without those that recovered it.
func UserFirst(stack []byte) string { return userFirst(string(stack), mainModule()) }

func userFirst(stack, module string) string {
	header, _, _ := strings.Cut(stack, "\n")
	panicked := strings.LastIndex(stack, "\npanic(") // the last: a deferred call may have panicked again
	if panicked < 0 {
		return stack
	}
	lines := strings.Split(stack[panicked+1:], "\n") // two for each frame: the call, and its file
	lines = lines[min(2, len(lines)):]
	frames := header + "\n" + strings.Join(lines, "\n")
	for i := 0; i+1 < len(lines); i += 2 {
		function := lines[i][:max(0, strings.LastIndex(lines[i], "("))]
		place, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " +0x")
		if isUsers(function, place, module) {
			return UserPrefix + function + " (" + place + ")\n" + frames
		}
	}
	return frames
}

// isUsers reports whether a function belongs to the program, and not to a library.
func isUsers(function, place, module string) bool {
	if strings.HasPrefix(function, "main.") || strings.Contains(place, "_test.go:") {
		return true
	}
	if module == "" || module == ownModule {
		return false
	}
	return strings.HasPrefix(function, module+".") || strings.HasPrefix(function, module+"/")
}
