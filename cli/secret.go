package cli

import (
	"os"
	"strings"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/cluster/client"
)

// secretFiles is the value of --secret-file: files of secrets, by name.
type secretFiles map[string]string

// set takes NAME=PATH.
func (s *secretFiles) set(text string) error {
	name, path, err := client.SecretFile(text)
	if err != nil {
		return wrong("--secret-file: %w", err)
	}
	if *s == nil {
		*s = secretFiles{}
	}
	(*s)[name] = path
	return nil
}

// apply makes the secrets known to this process.
func (s secretFiles) apply() error {
	for name, path := range s {
		if err := askback.SecretFile(name, path); err != nil {
			return wrong("--secret-file: %w", err)
		}
	}
	return nil
}

// secretVariables is the value of --secret-env: environment variables that hold the secret of their name.
type secretVariables []string

// set takes NAME.
func (s *secretVariables) set(name string) error {
	if !variableName.MatchString(name) || strings.HasPrefix(name, "ASKBACK_") {
		return wrong("--secret-env: %.80q is not the name of a variable: want NAME; --secret-file NAME=PATH has the secret", name)
	}
	*s = append(*s, name)
	return nil
}

// apply sets the variables in this process, and so in those that it starts. The system shows the environment with which a
// process was started, and not these.
func (s secretVariables) apply() error {
	for _, name := range s {
		value, err := askback.Secret(name)
		if err == nil {
			err = os.Setenv(name, string(value))
		}
		if err != nil {
			return wrong("--secret-env %s: %w", name, err)
		}
	}
	return nil
}
