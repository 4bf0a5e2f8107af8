package wordcheck

import (
	"context"
	"errors"
	"flag"
	"io"
	"testing"

	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

// The word count is the only example with flags of its own.
func TestSurface(t *testing.T) {
	l, s := surface.New(t), &settings{}
	flags, _, _ := s.flags()
	l.Flags("wordcount", flags)
	for meaning, err := range map[string]error{
		"done": nil, "help": flag.ErrHelp, "wrong counts": errWrong,
		"no counts": errors.New("failed"), "interrupted": context.Canceled,
	} {
		l.Add("exit wordcount: %s: %d", meaning, s.exitStatus(err, io.Discard))
	}
	l.JSON("wordcount", Outcome{})
	l.Covers(".")
	l.Check()
}
