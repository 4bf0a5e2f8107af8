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

// CheckMessage returns why an endpoint, which has left or not, cannot send a message.
func CheckMessage(left bool, kind channel.Kind, payload []byte, most int) error {
	switch {
	case left:
		return channel.ErrClosed
	case len(payload) > most:
		return fmt.Errorf("%w: %d bytes, at most %d", channel.ErrTooLarge, len(payload), most)
	case kind >= channel.Kinds:
		return fmt.Errorf("%w: %s", channel.ErrAddress, kind)
	}
	return nil
}
