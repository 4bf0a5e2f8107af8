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

// lastStep returns the last step that was completed for a key; "" if there is none.
func lastStep(dir string, k Key) (Step, error) {
	text, err := os.ReadFile(stepFile(dir, k))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("credentials: %w", err)
	}
	return Step(strings.TrimSpace(string(text))), nil
}

// CheckStep returns an error unless a step may be taken in a directory: it is the next one, or the last one again. Over
// reports that it is the end of a rotation that is complete already.
func CheckStep(dir string, k Key, step Step) (over bool, err error) {
	r, ok := rotations[k]
	if !ok {
		return false, fmt.Errorf("%w: key %.40q: want ca, issuer or secrets", ErrOptions, k)
	}
	if r.steps[step] == nil {
		return false, fmt.Errorf("%w: step %.40q: want add, use or retire", ErrOptions, step)
	}
	if _, err := os.Stat(filepath.Join(dir, operatorFile)); err != nil {
		return false, fmt.Errorf("the keys that are kept offline are needed: %w", err)
	}
	last, err := lastStep(dir, k)
	if err != nil {
		return false, err
	}
	next := map[Step]Step{"": Add, Add: Use, Use: Retire, Retire: Add}[last]
	if step != last && step != next {
		return false, fmt.Errorf("%w: the next one is \"askback auth rotate %s %s %s\"", ErrStep, dir, k, next)
	}
	return step == Retire && last == Retire, nil
}

// Rotate takes one step in the replacement of a key, in a directory that Init made. It returns the names of the files
// that it has changed.
func Rotate(dir string, k Key, step Step) (changed []string, err error) {
	if over, err := CheckStep(dir, k, step); err != nil || over {
		return nil, err
	}
	next, err := nextKey(dir, k)
	if err != nil {
		return nil, fmt.Errorf("the new key: %w", err)
	}
	if changed, err = rotations[k].steps[step](dir, next); err != nil {
		return changed, err
	}
	if err := replace(stepFile(dir, k), []byte(step+"\n")); err != nil || step != Retire {
		return changed, err
	}
	return changed, os.Remove(nextFile(dir, k))
}

// nextKey returns the new key of the rotation that is under way, or begins one.
func nextKey(dir string, k Key) ([]byte, error) {
	last, err := lastStep(dir, k)
	if err != nil {
		return nil, err
	}
	if last == Add || last == Use {
		return os.ReadFile(nextFile(dir, k))
	}
	next, err := rotations[k].create(dir)
	if err != nil {
		return nil, err
	}
	return next, replace(nextFile(dir, k), next)
}
