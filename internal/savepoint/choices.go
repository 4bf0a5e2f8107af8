package savepoint

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ParseChoices returns the choices that the texts of --drop-state, --rename-state and --write-again make. Whether they name
// anything, Compare tells.
func ParseChoices(drop, rename, again []string) (Choices, error) {
	var errs []error
	if slices.Contains(drop, "") {
		errs = append(errs, errors.New("--drop-state needs a name: STEP, or STEP.Field"))
	}
	if slices.Contains(again, "") {
		errs = append(errs, errors.New("--write-again needs the name of a sink"))
	}
	c := Choices{Drop: slices.Compact(slices.Sorted(slices.Values(drop))), Again: slices.Compact(slices.Sorted(slices.Values(again)))}
	from := map[string]string{}
	for _, text := range rename {
		switch was, is, _ := strings.Cut(text, "="); {
		case was == "" || is == "" || strings.Contains(is, "="):
			errs = append(errs, fmt.Errorf("--rename-state %q: write OLD=NEW, the old and the new name of a step", text))
		case was == is:
			errs = append(errs, fmt.Errorf("--rename-state %q: a step keeps its state under the same name by itself: leave the flag out", text))
		case c.Rename[was] != "" && c.Rename[was] != is:
			errs = append(errs, fmt.Errorf("--rename-state gives the state of %q to both %q and %q: leave one out", was, c.Rename[was], is))
		case from[is] != "" && from[is] != was:
			errs = append(errs, fmt.Errorf("--rename-state gives %q the state of both %q and %q: leave one out", is, from[is], was))
		case slices.Contains(drop, was):
			errs = append(errs, fmt.Errorf("the state of %q is both dropped and renamed: leave one flag out", was))
		default:
			if c.Rename == nil {
				c.Rename = map[string]string{}
			}
			c.Rename[was], from[is] = is, was
		}
	}
	return c, errors.Join(errs...)
}

// IsZero reports whether the user has chosen nothing.
func (c *Choices) IsZero() bool {
	return !c.Restore && len(c.Drop)+len(c.Keep)+len(c.Rename)+len(c.Again) == 0
}

// Was returns the name that a step's state is found under; "" if the step begins empty.
func (c *Choices) Was(step string) string {
	for was, is := range c.Rename {
		if is == step {
			return was
		}
	}
	if _, renamed := c.Rename[step]; renamed || slices.Contains(c.Drop, step) {
		return ""
	}
	return step
}

// Loses reports whether a step does not get all the state that it has had.
func (c *Choices) Loses(step string) bool {
	ofField := func(dropped string) bool { return strings.HasPrefix(dropped, step+".") }
	return c.Was(step) != step || slices.ContainsFunc(c.Drop, ofField)
}
