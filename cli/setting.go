package cli

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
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
	// Secret is set if the value looks like a secret. Its words are never stored.
	Secret bool `json:"secret,omitempty"`
	// Fixed is set for what the topology is not built from, such as --dir. It never gets a new value.
	Fixed bool `json:"fixed,omitempty"`

	address bool // the value looks like that of a server
}

// newSetting classifies a setting by its name and its value.
func newSetting(name, value string, words ...string) setting {
	s := setting{Name: name, Secret: looksSecret(name, value), address: looksLikeAddress(name, value)}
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

// variableSettings returns the environment by name, without the variables of the platform.
// Secrets names those that are secret whatever they look like.
func variableSettings(secrets []string) []setting {
	var all []setting
	for _, word := range os.Environ() {
		name, value, _ := strings.Cut(word, "=")
		if platformVariable.MatchString(name) {
			continue
		}
		s := newSetting(name, value, word)
		s.Variable = true
		s.Secret = s.Secret || slices.Contains(secrets, name)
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

// platformVariable matches what Kubernetes, systemd, a shell or an image sets by itself, and what
// tunes the runtime. These describe the place where a program runs now, so they are never recorded.
var platformVariable = regexp.MustCompile(`^(` + strings.Join([]string{
	`HOSTNAME|(MY_)?(POD|NODE|HOST)_(NAME|IP|UID)|KUBERNETES_.*`,
	`.*_SERVICE_(HOST|PORT(_.*)?)|.*_PORT_\d+_(TCP|UDP|SCTP)(_.*)?`,
	`INVOCATION_ID|JOURNAL_STREAM|NOTIFY_SOCKET|(SYSTEMD|WATCHDOG|MEMORY_PRESSURE)_.*|LISTEN_(PID|FDS|FDNAMES)`,
	`PATH|HOME|USER|LOGNAME|SHELL|PWD|OLDPWD|SHLVL|_|TERM|TMPDIR|TEMP|TMP|(?i:SystemRoot)|(SSH|XDG|LD|SSL_CERT)_.*`,
	`GO(GC|MEMLIMIT|MAXPROCS|TRACEBACK|COVERDIR|RACE)|ASKBACK_.*|`, // Windows has variables without a name
}, "|") + `)$`)

var (
	// secretWord is stricter than secretName, which only advises: TOKENIZER is a setting that a replay needs.
	secretWord = regexp.MustCompile(`(?i)passw|passphrase|(^|[-_.])(pass|pw|jaas|creds|authorization)$|` +
		`(pwd|secrets?|token|credentials?|(api|access|private|signing|encryption|secret|hmac)[-_]?keys?)($|[-_.])`)
	// quantity matches the end of a name such as TOKEN_LIMIT.
	quantity = regexp.MustCompile(`(?i)[-_.](limit|count|size|length|rate|ttl|timeout|field|column)$`)
	// secretValue matches a URL or DSN with credentials, a bearer token, and a private key.
	secretValue = regexp.MustCompile(`(?i)://[^/\s]*@|^[^\s/:]+:\S+@|PRIVATE KEY-----|` +
		`\bbearer \S+$|[?&]sig=|;\s*(account|sharedaccess)key=|` +
		`(passw(or)?d|pwd|secret|token|signature|api_?key)"?\s*[=:]`)

	addressName = regexp.MustCompile(`(?i)(host|addr|address|broker|server|endpoint|url|uri|dsn|proxy|` +
		`(^|[-_.]|PG)port)(e?s)?$`)
	addressValue = regexp.MustCompile(`://|^[\w.\[\]:-]*[\w\]]:\d{2,5}($|,)|\bhost=`)
)

func looksSecret(name, value string) bool {
	return secretWord.MatchString(name) && !quantity.MatchString(name) || secretValue.MatchString(value)
}

func looksLikeAddress(name, value string) bool {
	return addressName.MatchString(name) || addressValue.MatchString(value)
}
