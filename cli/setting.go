package cli

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A setting is a flag, an argument or an environment variable of a run. It is stored as JSON, which
// releases share.
type setting struct {
	// Name is "--brokers", "argument 1", or that of a variable, also of one that --env sets.
	Name string `json:"name"`
	// Words are those of the command line, or the one word NAME=VALUE of a variable. They are bytes,
	// since JSON would change a string that is not UTF-8.
	Words    [][]byte `json:"words,omitempty"`
	Variable bool     `json:"variable,omitempty"`
	// Secret is set if a password has found its way into the command line. Its words are never stored.
	Secret bool `json:"secret,omitempty"`
	// Fixed is set for what the topology is not built from, such as --dir. It never gets a new value.
	Fixed bool `json:"fixed,omitempty"`

	address bool // the value looks like that of a server
}

// newSetting classifies a setting by its name and its value.
func newSetting(name, value string, words ...string) setting {
	s := setting{Name: name, address: looksLikeAddress(name, value)}
	s.Secret = secret(name, value) || secretValue.MatchString(value)
	for _, word := range words {
		s.Words = append(s.Words, []byte(word))
	}
	return s
}

// commandSettings splits a command line into settings. A flag that neither set knows is one word.
func commandSettings(args []string, ours, own *flag.FlagSet) []setting {
	var all []setting
	arguments, flagsEnded := 0, false
	for len(args) > 0 {
		word := args[0]
		switch {
		case word == "--" && !flagsEnded:
			flagsEnded = true
			all = append(all, setting{Name: word, Words: [][]byte{[]byte(word)}, Fixed: true})
		case flagsEnded || len(word) < 2 || word[0] != '-':
			arguments++
			all = append(all, newSetting(fmt.Sprint("argument ", arguments), word, word))
		default:
			all = append(all, flagSetting(args, ours, own))
		}
		args = args[len(all[len(all)-1].Words):]
	}
	return all
}

// flagSetting returns the flag that args begin with.
func flagSetting(args []string, ours, own *flag.FlagSet) setting {
	dashed, value, valued := strings.Cut(args[0], "=")
	name := strings.TrimLeft(dashed, "-")
	set, f := lookup(name, []*flag.FlagSet{ours, own})
	words := args[:1]
	if f != nil && !valued && !isBool(f) && len(args) > 1 {
		words, value = args[:2], args[1]
	}
	if set != ours {
		return newSetting("--"+name, value, words...)
	}
	inner, innerValue, _ := strings.Cut(value, "=")
	if name == "env" {
		return newSetting(inner, innerValue, words...)
	}
	s := newSetting("--"+name, value, words...)
	s.Secret = secretValue.MatchString(value)
	switch name {
	case "secret-file": // a path, which may move as an address does
		s.Name, s.Secret, s.address = s.Name+" "+inner, false, true
	default:
		s.Fixed = true
	}
	return s
}

// variableSettings returns the variables that --env NAME declares. No others are stored, since any may be a secret.
func (l *line) variableSettings() []setting {
	var all []setting
	for i, name := range l.env.names {
		if l.env.given[i] { // the command line has its value
			continue
		}
		s := newSetting(name, l.env.values[i], name+"="+l.env.values[i])
		s.Variable = true
		s.Secret = s.Secret || slices.Contains(l.secretEnv, name)
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b setting) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// environmentDigest names the variables among some settings. Secrets are left out: a digest would
// confirm a guess, and a new password changes no output.
func environmentDigest(settings []setting) string {
	h := sha256.New()
	for _, s := range settings {
		if s.Variable && !s.Secret {
			_, _ = fmt.Fprintf(h, "%q", s.Words)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:4])
}

var (
	// secretValue matches a URL or DSN with credentials, a bearer token, and a private key.
	secretValue = regexp.MustCompile(`(?i)://[^/\s]*@|^[^\s/:]+:\S+@|PRIVATE KEY-----|` +
		`\bbearer \S+$|[?&]sig=|;\s*(account|sharedaccess)key=|` +
		`(passw(or)?d|pwd|secret|token|signature|api_?key)"?\s*[=:]`)

	addressName = regexp.MustCompile(`(?i)(host|addr|address|broker|server|endpoint|url|uri|dsn|proxy|` +
		`(^|[-_.]|PG)port)(e?s)?$`)
	addressValue = regexp.MustCompile(`://|^[\w.\[\]:-]*[\w\]]:\d{2,5}($|,)|\bhost=`)
)

func looksLikeAddress(name, value string) bool {
	return addressName.MatchString(name) || addressValue.MatchString(value)
}
