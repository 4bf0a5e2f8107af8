package natskv

import (
	"errors"
	"strings"
)

// maxKey keeps a write within a line of the protocol. A server closes the connection at a line above its
// max_control_line, 4096 bytes by default.
const maxKey = 3000

var errKey = errors.New("natskv: the key of a row is invalid: want 1 to 3000 of A-Z a-z 0-9 - _ / = and single " +
	"dots between them; encode other keys, as with base64.RawURLEncoding")

var errReservedKey = errors.New("natskv: the key of a row begins with " + askPrefix + ", which mirrors use: " +
	"give the keys a prefix")

// checkKey refuses a key that the clients of NATS could not read.
func checkKey(key string) error {
	if len(key) > maxKey {
		return errKey
	}
	for token := range strings.SplitSeq(key, ".") {
		if token == "" || strings.ContainsFunc(token, notInKey) {
			return errKey
		}
	}
	if strings.HasPrefix(key, askPrefix) {
		return errReservedKey
	}
	return nil
}

func notInName(c rune) bool {
	letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
	digit := '0' <= c && c <= '9'
	return !letter && !digit && c != '_' && c != '-'
}

func notInKey(c rune) bool { return notInName(c) && c != '/' && c != '=' }

// keyOf returns the key in a subject, "$KV.BUCKET.KEY". A bucket that mirrors another has the subjects of that one.
func keyOf(subject string) string {
	_, rest, _ := strings.Cut(subject, ".")
	_, key, _ := strings.Cut(rest, ".")
	return key
}

// selects reports whether a key matches a filter, in which "*" stands for a token and a final ">" for the rest.
func selects(filter, key string) bool {
	for filter != ">" {
		want, filterRest, filterMore := strings.Cut(filter, ".")
		got, keyRest, keyMore := strings.Cut(key, ".")
		if want != "*" && want != got || filterMore != keyMore {
			return false
		}
		if !filterMore {
			break
		}
		filter, key = filterRest, keyRest
	}
	return true
}
