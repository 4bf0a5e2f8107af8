package cli

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// An attempt is one run of a kept program.
//
// A setting that shapes output needs its recorded value. A broker that has moved
// needs the present one. We cannot be sure which a setting is, so we try the recorded values first. A
// wrong choice costs time and changes nothing, as long as the trial or a sink sees the difference.
type attempt struct {
	how   string   // "drain" or "park"
	fresh []string // the settings that have their present values
	// impatient is set if the program gives up at an outage, since other settings are yet to be tried.
	impatient bool
}

// mostCrashes is how often an attempt may end the whole container, as by running out of memory.
const mostCrashes = 3

// attemptsFor returns the attempts in their order.
func attemptsFor(was, now record) []attempt {
	addresses, _ := was.changes(now)
	if len(addresses) == 0 {
		return []attempt{{how: "drain"}, {how: "park"}}
	}
	return []attempt{
		{how: "drain", impatient: true}, {how: "drain", fresh: addresses, impatient: true},
		{how: "park", impatient: true}, {how: "park", fresh: addresses, impatient: true},
		{how: "park", fresh: addresses}, // no address has helped, so the outage is real, and this one waits for its end
	}
}

// String describes the attempt for the user.
func (a attempt) String() string {
	if len(a.fresh) == 0 {
		return "--" + a.how
	}
	return "--" + a.how + " and the new value of " + strings.Join(a.fresh, ", ")
}

// note returns the file that exists while an attempt runs. If the container ends meanwhile, it stays,
// and grows by a byte at each further try.
func (c keptCopy) note(a attempt) string {
	name := keptTried + a.how
	if len(a.fresh) > 0 {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q", a.fresh))
		name += fmt.Sprintf("-%x", sum[:4])
	}
	return c.path(name)
}

// crashes returns how often the container has ended during an attempt.
func (c keptCopy) crashes(a attempt) int64 {
	info, err := os.Stat(c.note(a))
	if err != nil {
		return 0
	}
	return max(1, info.Size()) // release 0.3 left it empty
}

// reorder puts off the attempts during which the container has ended. That may have been a kill from
// outside, so they still come before the attempt that waits.
func (c keptCopy) reorder(all []attempt) []attempt {
	all = slices.DeleteFunc(all, func(a attempt) bool { return c.crashes(a) >= mostCrashes })
	exact := 0
	for exact < len(all) && all[exact].impatient == all[0].impatient {
		exact++
	}
	slices.SortStableFunc(all[:exact], func(a, b attempt) int { return cmp.Compare(c.crashes(a), c.crashes(b)) })
	return all
}

// begin notes that an attempt begins.
func (c keptCopy) begin(a attempt) error {
	note, err := os.OpenFile(c.note(a), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = note.WriteString(".")
	return errors.Join(err, note.Close())
}

// forgetAttempts lets the next start try all of them again.
func (c keptCopy) forgetAttempts() {
	entries, _ := os.ReadDir(string(c))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), keptTried) {
			_ = os.Remove(c.path(e.Name())) // else it is only tried later
		}
	}
}
