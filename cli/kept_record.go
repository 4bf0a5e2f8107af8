package cli

import (
	"bytes"
	"os"
	"slices"
	"strings"

	"github.com/askback/askback/internal/local"
)

// A record is what a program was started with.
type record struct {
	// Settings has the command line in its order, and then the variables.
	Settings []setting `json:"settings"`
	// Flags has the names of the program's own flags, also of those that were not given.
	Flags []string `json:"flags,omitempty"`
	// Built is its line.built; "" if release 0.3 has kept the program, which recorded no variables.
	Built string `json:"built"`
}

// withoutSecrets returns the record as it is stored.
func (r record) withoutSecrets() record {
	r.Settings = slices.Clone(r.Settings)
	for i, s := range r.Settings {
		if s.Secret {
			r.Settings[i].Words = nil
		}
	}
	return r
}

// changes names the settings that have another value now, and that the recorded program can be given.
func (r record) changes(now record) (addresses, others []string) {
	for _, s := range slices.Concat(now.Settings, r.Settings) {
		if slices.Contains(addresses, s.Name) || slices.Contains(others, s.Name) || !r.takes(s) {
			continue
		}
		was, is := r.words(s.Name, s.Variable), now.words(s.Name, s.Variable)
		if value, set := os.LookupEnv(s.Name); s.Variable && is == nil && set { // it is not declared any more
			is = [][]byte{[]byte(s.Name + "=" + value)}
		}
		switch {
		case slices.EqualFunc(was, is, bytes.Equal):
		case s.address || addressName.MatchString(s.Name):
			addresses = append(addresses, s.Name)
		default:
			others = append(others, s.Name)
		}
	}
	return addresses, others
}

// takes reports whether there is a choice between the recorded and the present value of a setting.
func (r record) takes(s setting) bool {
	i := slices.IndexFunc(r.Settings, s.same)
	switch {
	case s.Fixed:
		return false
	case i >= 0:
		return !r.Settings[i].Secret
	case s.Variable: // it was not declared, so its value is unknown
		return false
	}
	return slices.Contains(r.Flags, s.Name)
}

func (s setting) same(other setting) bool {
	return s.Name == other.Name && s.Variable == other.Variable
}

// words returns those of all settings of a name: a flag may be repeated.
func (r record) words(name string, variable bool) [][]byte {
	var all [][]byte
	for _, s := range r.Settings {
		if s.Name == name && s.Variable == variable {
			all = append(all, s.Words...)
		}
	}
	return all
}

// changesState reports whether a setting is one of our flags that replace or edit the state. A kept
// program gets none. The log has either had the flag's effect, or the start with that flag has ended
// on probation, and then the user may have withdrawn it since.
func (s setting) changesState() bool {
	flags := []string{local.Restore, local.DropState, local.RenameState, local.WriteAgain}
	return s.Fixed && slices.Contains(flags, s.Name)
}

// arguments returns the recorded command line, without the flags that change state. Secrets, and the
// settings that fresh names, have their present values.
func (r record) arguments(now record, fresh []string) []string {
	var words [][]byte
	for _, name := range fresh { // flags that had their defaults
		if slices.Contains(r.Flags, name) && !slices.ContainsFunc(r.Settings, setting{Name: name}.same) {
			words = append(words, now.words(name, false)...)
		}
	}
	for i, s := range r.Settings {
		secret := slices.ContainsFunc(r.Settings, func(other setting) bool { return other.Secret && s.same(other) })
		switch {
		case s.Variable, s.changesState():
		case !secret && !slices.Contains(fresh, s.Name):
			words = append(words, s.Words...)
		case i == slices.IndexFunc(r.Settings, s.same):
			words = append(words, now.words(s.Name, false)...)
		}
	}
	var args []string
	for _, word := range words {
		args = append(args, string(word))
	}
	return args
}

// environment is arguments for the variables. Those that were not declared have their present values too.
func (r record) environment(now record, fresh []string) []string {
	addresses, others := r.changes(now)
	env := os.Environ()
	for _, name := range slices.Concat(addresses, others) {
		if slices.Contains(fresh, name) {
			continue
		}
		env = slices.DeleteFunc(env, func(word string) bool { return strings.HasPrefix(word, name+"=") })
		for _, word := range r.words(name, true) {
			env = append(env, string(word))
		}
	}
	return env
}
