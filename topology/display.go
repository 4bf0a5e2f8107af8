package topology

import (
	"regexp"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored/meaning"
)

// A Display is how an operator is shown to people. None of it is in the plan's version.
type Display struct {
	Names    []string // what its source reads and its sinks write, such as "topic orders"
	LagUnit  string   // of its source, in the plural; "": unknown
	Internal bool     // the program has not declared it: it serves tables, or the strategy
	FedBy    string   // of a table behind an internal operator: the operator that its rows come from
}

// Bounds of a Display, which a cluster stores with the job.
const (
	maxDisplayNames = 8
	maxDisplayText  = 200 // bytes
)

// Display returns how the operator is shown. It takes the names and the unit from the methods DisplayName and
// LagUnit of its source and its sinks, and removes what looks like a credential.
func (o *Operator) Display() Display {
	var declared meaning.Display
	if o.typed != nil {
		declared = o.typed.Display
	} else {
		declared.Add(o.Spout)
	}
	d := Display{LagUnit: displayText(declared.LagUnit), Internal: declared.Internal || o.System, FedBy: declared.FedBy}
	for _, name := range declared.Names {
		name = displayText(name)
		if name != "" && len(d.Names) < maxDisplayNames && !slices.Contains(d.Names, name) {
			d.Names = append(d.Names, name)
		}
	}
	return d
}

// A password may hold any character, so each pattern takes as much as it can.
var (
	urlLogin      = regexp.MustCompile(`(?s)://.*@`)
	urlQuery      = regexp.MustCompile(`(?s)(://[^?]*\?).*`)
	secretSetting = regexp.MustCompile(`(?is)((?:password|secret|token)\s*=).*`)
)

// displayText shortens a text, and removes the login and the query of a URL, and the password of a DSN. No name
// should have these, but a user may give an address where a name belongs.
func displayText(text string) string {
	text = urlLogin.ReplaceAllString(text, "://…@")
	text = urlQuery.ReplaceAllString(text, "${1}…")
	text = secretSetting.ReplaceAllString(text, "${1}…")
	if len(text) > maxDisplayText {
		return strings.ToValidUTF8(text[:maxDisplayText], "") + "…"
	}
	return text
}
