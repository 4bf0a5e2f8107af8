package savepoint

import (
	"fmt"
	"strings"
	"testing"
)

func TestChangesAreAlignedText(t *testing.T) {
	all := Changes{{"in", Kept, ""}, {"a\x1b[2J", Rescaled, "2 -> 3 tasks\n"}}
	if want := "  kept      in\n  rescaled  a\\x1b[2J  2 -> 3 tasks\\n\n"; all.String() != want || all.Plain() || !all[:1].Plain() {
		t.Errorf("%q, want %q", all.String(), want)
	}
}

func TestChoicesThatContradict(t *testing.T) {
	for renames, want := range map[string]string{"a=b b=a": "<nil>", "a": "write OLD=NEW", "a=a": "by itself", "a=b a=c": "to both", "a=c b=c": "of both", "d=e": "dropped and renamed"} {
		if _, err := ParseChoices([]string{"d"}, strings.Fields(renames), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", renames, err, want)
		}
	}
}
