package web

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
)

// KeyVariable is the environment variable that sets the key of the pages, for a process whose output others read.
const KeyVariable = "ASKBACK_UI_KEY"

var keyForm = regexp.MustCompile(`^[\w-]{16,}$`)

// ChooseKey returns the key of KeyVariable, or else a random one. Shown is what to print for it: of a key that the
// user has set, only the name of the variable.
func ChooseKey() (key, shown string, err error) {
	key = os.Getenv(KeyVariable)
	switch {
	case key == "":
		key = rand.Text()
		return key, key, nil
	case !keyForm.MatchString(key):
		return "", "", fmt.Errorf("%s: want at least 16 of A-Z a-z 0-9 _ -", KeyVariable)
	}
	return key, "$" + KeyVariable, nil
}

const keyMissing = `Open the whole address that the program has printed. It holds a key, which keeps other users out.
A Go service gets the key from askback.Health.PageKey.`

// Keyed passes on the requests whose path begins with a key, without that part, and refuses all others.
func Keyed(key string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := strings.TrimLeft(r.URL.Path, "/")
		given, rest, _ := strings.Cut(path, "/")
		if subtle.ConstantTimeCompare([]byte(given), []byte(key)) != 1 {
			http.Error(w, keyMissing, http.StatusForbidden)
			return
		}
		prefix := strings.TrimSuffix(r.URL.Path[:len(r.URL.Path)-len(rest)], "/")
		http.StripPrefix(prefix, next).ServeHTTP(w, r)
	})
}
