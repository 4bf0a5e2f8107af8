package auth

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A Key is one that can be replaced while jobs run.
type Key string

// The keys.
const (
	CA         Key = "ca"
	IssuerKey  Key = "issuer"
	SecretsKey Key = "secrets"
)

// A Step is one of the three by which a key is replaced. Its files must be in force everywhere before the next one.
type Step string

// The steps, in their order.
const (
	Add    Step = "add"    // the new key is accepted beside the old one
	Use    Step = "use"    // it signs, or is sealed for
	Retire Step = "retire" // the old one is accepted no more
)

// ErrStep occurs when a step of a rotation is not the next one. The message names that.
var ErrStep = errors.New("wrong step")

// A rotation holds the steps for one key. Each gets the new key as create has made it, returns the files that it has
// changed, and can be repeated.
type rotation struct {
	create func(dir string) ([]byte, error)
	steps  map[Step]action
}

var rotations = map[Key]rotation{
	CA:         {createCA, steps(withCA(addCA), withCA(useCA), withCA(retireCA))},
	IssuerKey:  {createIssuer, steps(addIssuer, useIssuer, retireIssuer)},
	SecretsKey: {createSecretsKey, steps(addSecretsKey, useSecretsKey, retireSecretsKey)},
}

type action = func(dir string, next []byte) ([]string, error)

func steps(add, use, retire action) map[Step]action {
	return map[Step]action{Add: add, Use: use, Retire: retire}
}

// nextFile holds the new key during a rotation, and stepFile the last step that was completed.
func nextFile(dir string, k Key) string { return filepath.Join(dir, offline, "next-"+string(k)) }
func stepFile(dir string, k Key) string { return nextFile(dir, k) + ".step" }

// CheckStep returns an error unless a step may be taken in a directory: it is the next one, or the last one again.
func CheckStep(dir string, k Key, step Step) error {
	r, ok := rotations[k]
	if !ok {
		return fmt.Errorf("%w: key %.40q: want ca, issuer or secrets", ErrOptions, k)
	}
	if r.steps[step] == nil {
		return fmt.Errorf("%w: step %.40q: want add, use or retire", ErrOptions, step)
	}
	if _, err := os.Stat(filepath.Join(dir, operatorFile)); err != nil {
		return fmt.Errorf("the keys that are kept offline are needed: %w", err)
	}
	text, err := os.ReadFile(stepFile(dir, k))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("credentials: %w", err)
	}
	last := Step(strings.TrimSpace(string(text)))
	next := map[Step]Step{"": Add, Add: Use, Use: Retire}[last]
	if step != last && step != next {
		return fmt.Errorf("%w: the next one is \"askback auth rotate %s %s %s\"", ErrStep, dir, k, next)
	}
	return nil
}

// Rotate takes one step in the replacement of a key, in a directory that Init made. It returns the names of the files
// that it has changed.
func Rotate(dir string, k Key, step Step) (changed []string, err error) {
	if err := CheckStep(dir, k, step); err != nil {
		return nil, err
	}
	next, err := os.ReadFile(nextFile(dir, k))
	if errors.Is(err, fs.ErrNotExist) && step == Add {
		if next, err = rotations[k].create(dir); err == nil {
			err = replace(nextFile(dir, k), next)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the new key: %w", err)
	}
	if changed, err = rotations[k].steps[step](dir, next); err != nil {
		return changed, err
	}
	if step != Retire {
		return changed, replace(stepFile(dir, k), []byte(step+"\n"))
	}
	return changed, errors.Join(os.Remove(nextFile(dir, k)), os.Remove(stepFile(dir, k)))
}
