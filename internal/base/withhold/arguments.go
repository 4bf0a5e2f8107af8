package withhold

import (
	"encoding/json"
	"regexp"
)

var (
	argumentsField = regexp.MustCompile(`"args":\[(?:"` + rest + `",?)*\]`)
	// A signature is over the arguments, so it would confirm a guess.
	signatureField = regexp.MustCompile(`"signature":"[^"]*"`)

	flagName = regexp.MustCompile(`^(?:--?env=\w+|--?[A-Za-z][\w.-]*)(?:=|$)`)
)

// withoutArguments returns JSON in which the arguments of programs have only the names of flags and variables.
func withoutArguments(text []byte) []byte {
	text = signatureField.ReplaceAll(text, []byte(`"signature":null`))
	return argumentsField.ReplaceAllFunc(text, func(field []byte) []byte {
		const name = `"args":`
		var args []string
		_ = json.Unmarshal(field[len(name):], &args) // what is no list of strings is left out
		names, _ := json.Marshal(namesOf(args))
		return append([]byte(name), names...)
	})
}

// namesOf replaces each value among arguments by an ellipsis.
func namesOf(args []string) []string {
	names, flags := make([]string, len(args)), true
	for i, arg := range args {
		flags = flags && arg != "--"
		if flags {
			names[i] = flagName.FindString(arg)
		}
		if names[i] != arg {
			names[i] += "…"
		}
	}
	return names
}
