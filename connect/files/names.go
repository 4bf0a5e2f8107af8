package files

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/askback/askback/msgid"
)

// fileNames makes and reads the names of one task's files.
type fileNames struct {
	single       bool
	finalPrefix  string
	stagedPrefix string // always has the alias, so that no task takes another's for its own
	incarnation  msgid.Incarnation
}

// final returns the name of a part, "words.00000001".
func (n fileNames) final(part int) string {
	if n.single {
		return n.finalPrefix
	}
	return fmt.Sprintf("%s.%08d", n.finalPrefix, part)
}

// span names the parts from one to another.
func (n fileNames) span(first, last int) string {
	if first == last || n.single {
		return n.final(last)
	}
	return n.final(first) + " to " + n.final(last)
}

// parseFinal reads the number of a part. A single file has none: it may be replaced.
func (n fileNames) parseFinal(name string) (part int, ok bool) {
	digits, ok := strings.CutPrefix(name, n.finalPrefix+".")
	if !ok || n.single {
		return 0, false
	}
	part, err := strconv.Atoi(digits)
	return part, err == nil && n.final(part) == name
}

// staged returns a name that was never used, "words.sink.0.00000001.3-K7QX2LBA.tmp": part 1, incarnation 3.
func (n fileNames) staged(part int) string {
	return fmt.Sprintf("%s%08d.%d-%s.tmp", n.stagedPrefix, part, n.incarnation, rand.Text()[:8])
}

// note returns the name of one of the task's notes; see receipt.go.
func (n fileNames) note(kind string) string { return n.stagedPrefix + kind }

// ofStaged is the end of the name of any sink's staged file or receipt.
var ofStaged = regexp.MustCompile(`\.[\w-]+\.\d+\.(\d{8,}\.\d+-[A-Z2-7]{8}|published|owner)\.tmp$`)

func isStaged(name string) bool { return strings.HasSuffix(name, ".tmp") && ofStaged.MatchString(name) }

// parseStaged reads the name of one of the task's staged files.
func (n fileNames) parseStaged(name string) (part int, incarnation msgid.Incarnation, ok bool) {
	rest, ok := strings.CutPrefix(name, n.stagedPrefix)
	if !ok {
		return 0, 0, false
	}
	number, rest, _ := strings.Cut(rest, ".")
	middle, ok := strings.CutSuffix(rest, ".tmp")
	start, random, dashed := strings.Cut(middle, "-")
	part, err := strconv.Atoi(number)
	inc, err2 := strconv.ParseUint(start, 10, 32)
	ok = ok && dashed && err == nil && err2 == nil && msgid.ValidName(random)
	return part, msgid.Incarnation(inc), ok
}
