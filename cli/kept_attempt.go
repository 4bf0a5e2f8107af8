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
// A setting that shapes output needs its recorded value. A broker that has moved, or a new password,
// needs the present one. We cannot be sure which a setting is, so we try the recorded values first. A
// wrong choice costs time and changes nothing, as long as the trial or a sink sees the difference.
type attempt struct {
	how   string   // "drain" or "park"
	fresh []string // the settings that have their present values
	// guess is set if one of them is no address. It may shape output, so the user is warned.
	guess bool
	// impatient is set if the program gives up at an outage, since other settings are yet to be tried.
	impatient bool
}

const (
	// mostGuesses bounds the settings that are tried one by one, each as a password that does not look like one.
	mostGuesses = 4
	// mostCrashes is how often an attempt may end the whole container, as by running out of memory.
	mostCrashes = 3
)

// attemptsFor returns the attempts in their order.
func attemptsFor(was, now record) []attempt {
	addresses, others := was.changes(now)
	var all []attempt
	add := func(how string, guessed ...string) {
		all = append(all, attempt{how: how, fresh: slices.Concat(addresses, guessed), guess: len(guessed) > 0})
	}
	for _, how := range []string{"drain", "park"} {
		all = append(all, attempt{how: how})
		if len(addresses) > 0 {
			add(how)
		}
	}
	for _, name := range others[:min(len(others), mostGuesses)] {
		add("drain", name)
	}
	variables := slices.DeleteFunc(others, func(name string) bool {
		return was.words(name, true) == nil && now.words(name, true) == nil
	})
	if len(variables) > 1 {
		add("drain", variables...)
	}
	if len(variables) > 0 {
		add("park", variables...)
	}
	if len(addresses)+len(others) == 0 {
		return all
	}
	for i := range all {
		all[i].impatient = true
	}
	add("park") // no setting has helped, so an outage is real, and this one waits for its end
	return all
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
// outside, so they still come before any guess.
func (c keptCopy) reorder(all []attempt) []attempt {
	all = slices.DeleteFunc(all, func(a attempt) bool { return c.crashes(a) >= mostCrashes })
	exact := 0
	for exact < len(all) && !all[exact].guess && all[exact].impatient == all[0].impatient {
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
