package withhold

import (
	"encoding/json"
	"regexp"
	"strings"
)

// Libraries quote connection strings in their errors, and hide a password only in its usual spelling.
var (
	asSetting = regexp.MustCompile(`(?i)((?:--secret-(?:file|env)[ =]\S*)?password\s*=\s*)` +
		`(?:'(?:[^'\\]|\\.)*'?|(?:\\.|\S)+)`)
	// A password may have a slash, unless only digits precede that: they are a port.
	inURL      = regexp.MustCompile(`(://[^\s/:\[]*:)(?:[^\s/]+|[^\s/]*[^\s/\d][^\s/]*/[^\s"]*)@`)
	jsonString = regexp.MustCompile(`"` + rest + `"`)
)

// Passwords returns a text without the passwords of connection strings and URLs, which no role may read.
// The text must not have marks yet.
func Passwords(text string) string {
	if !mayHavePassword(text) {
		return text
	}
	text = asSetting.ReplaceAllStringFunc(text, func(setting string) string {
		if strings.HasPrefix(setting, "--") { // our flags take the name of a secret, and its place
			return setting
		}
		return asSetting.ReplaceAllString(setting, "${1}xxxxx")
	})
	return inURL.ReplaceAllString(text, "${1}xxxxx@")
}

// PasswordsInJSON is Passwords for each string in JSON.
func PasswordsInJSON(text string) string {
	if !mayHavePassword(text) {
		return text
	}
	return jsonString.ReplaceAllStringFunc(text, func(quoted string) string {
		var value string
		_ = json.Unmarshal([]byte(quoted), &value) // what is no string stays as it is
		hidden := Passwords(value)
		if hidden == value {
			return quoted
		}
		encoded, _ := json.Marshal(hidden) // each string can be encoded
		return string(encoded)
	})
}

func mayHavePassword(text string) bool {
	return strings.Contains(text, "@") || strings.Contains(text, "assword") || strings.Contains(text, "ASSWORD")
}
