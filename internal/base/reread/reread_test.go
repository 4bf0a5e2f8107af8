package reread_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/askback/askback/internal/base/reread"
)

func number(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(text))
}

func TestFileKeepsTheLastGoodContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "number")
	if _, err := reread.Open(path, number, nil); err == nil {
		t.Fatal("a missing file was opened")
	}
	write := func(text string) func() error {
		return func() error { return os.WriteFile(path, []byte(text), 0o600) }
	}
	if err := write("1")(); err != nil {
		t.Fatal(err)
	}
	var told []error
	f, err := reread.Open(path, number, func(err error) { told = append(told, err) })
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct {
		change func() error
		want   int
		good   bool
	}{
		{write("22"), 22, true},
		{write(""), 22, false},
		{func() error { return os.Remove(path) }, 22, false},
		{write("333"), 333, true},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		f.Get()
		if got := f.Get(); got != step.want || len(told) != i+1 || (told[i] == nil) != step.good {
			t.Fatalf("step %d: %d, want %d; told %v", i, got, step.want, told)
		}
	}
}

// A file that was copied as root becomes readable by chown, which changes neither its time, its size nor its mode.
func TestFileIsReadAgainAfterAFailure(t *testing.T) {
	path := filepath.Join(t.TempDir(), "number")
	if err := os.WriteFile(path, []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	var told []error
	denied := false
	f, err := reread.Open(path, func(path string) (int, error) {
		if denied {
			return 0, os.ErrPermission
		}
		return number(path)
	}, func(err error) { told = append(told, err) })
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("22"), 0o600); err != nil {
		t.Fatal(err)
	}
	denied = true
	f.Get()
	f.Get()
	denied = false
	f.Get()
	if got := f.Get(); got != 22 || len(told) != 2 || told[1] != nil {
		t.Errorf("%d, want 22; told %v", got, told)
	}
}
