// Package upgrade converts what earlier formats stored into what this one reads.
//
// Its functions take bytes or JSON and know no type of their callers, so the rest of the code handles one encoding of
// each thing. A reader that needs a user's Go type, such as that of keyed state, stays beside its owner. What an
// earlier release emitted, and not how it stored it, is the subject of package rules.
package upgrade
