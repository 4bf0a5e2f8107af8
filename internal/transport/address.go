package transport

import (
	"fmt"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// CheckAddress returns channel.ErrAddress, with the alias, unless a task can have it.
func CheckAddress(a msgid.Alias) error {
	if !msgid.ValidName(a.Operator) || a.Index < 0 {
		return fmt.Errorf("%w: %.80q is not a task alias", channel.ErrAddress, a.String())
	}
	return nil
}
