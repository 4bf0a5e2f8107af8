package stack

import (
	"runtime/debug"
	"strings"
	"testing"
)

func repeat(n int) string { return strings.Repeat("x", n) }

func TestPanicInALibraryShowsItsCallerFirst(t *testing.T) {
	defer func() {
		_ = recover()
		text := UserFirst(debug.Stack())
		lines := strings.Split(text, "\n")
		if !strings.Contains(lines[0], "stack.repeat (") || !strings.HasSuffix(lines[0], "stack_test.go:9)") {
			t.Errorf("the first line does not name the caller:\n%s", text)
		}
		if !strings.HasPrefix(lines[2], "strings.Repeat(") {
			t.Errorf("the frames do not begin at the panic:\n%s", text)
		}
	}()
	t.Log(repeat(-1))
}

func TestUsersModule(t *testing.T) {
	const stack = "goroutine 7 [running]:\npanic({0x1, 0x2})\n\truntime/panic.go:1 +0x1\n" +
		"shopping/cart.Add(0x1)\n\tcart/add.go:3 +0x1\nshop/steps.(*Sum).Add(...)\n\tsteps/sum.go:5\n"
	for module, want := range map[string]string{
		"shop":  "at shop/steps.(*Sum).Add (steps/sum.go:5)",
		"other": "goroutine 7 [running]:",
	} {
		got, _, _ := strings.Cut(userFirst(stack, module), "\n")
		if got != want {
			t.Errorf("in module %s: got %q, want %q", module, got, want)
		}
	}
}
