package stored

import (
	"errors"
	"testing"
)

// A stamp that an editor has saved is read, and one that is not one number is refused.
func TestEditedStamps(t *testing.T) {
	for stamp, want := range map[string]string{
		"": "ok", "1": "ok", "\ufeff1\r\n": "ok",
		"\ufeff999\r\n": "newer", "999 and more": "newer",
		"1\n999\n": "refused", "-1": "refused", "one": "refused",
	} {
		got := "ok"
		if err := CheckStamp("it", stamp); errors.Is(err, ErrNewer) {
			got = "newer"
		} else if err != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", stamp, got, want)
		}
	}
}
