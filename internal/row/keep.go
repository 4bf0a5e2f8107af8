package row

import (
	"context"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored/rules"
)

// This file has the rule that all formats share: a value is kept, or it is refused.

// Refuse returns the reason why a value would not be kept. It returns nil if there is none, and while the log of a
// release that accepted such values is replayed and drained.
func Refuse(ctx context.Context, reason error) error {
	if reason == nil || !rules.FromContext(ctx).RefusesRisks() {
		return nil
	}
	return reason
}

// Lost returns the reason to refuse a type of which a format would lose some fields, or nil if fields is nil.
// How is a phrase such as "read from JSON".
func Lost(t reflect.Type, how string, fields error) error {
	if fields == nil {
		return nil
	}
	return fmt.Errorf("%v loses data when it is %s: %w", t, how, fields)
}

// NeedsValue reports whether the zero of a type is an ordinary number, boolean or time. No format reads NULL into
// such a type, unless its tag has an option for which IsOmit holds.
func NeedsValue(t reflect.Type) bool {
	switch KindOf(t) {
	case Bool, Int, Uint, Float, Time, Duration, Decimal, Rat:
		return true
	}
	return t == reflect.TypeFor[big.Int]() || t == reflect.TypeFor[big.Float]()
}

// IsOmit reports whether an option of a tag declares that the field's zero stands for NULL.
func IsOmit(option string) bool { return option == "omitempty" || option == "omitzero" }

// Omits reports whether a tag has such an option behind its name.
func Omits(tag string) bool { return slices.ContainsFunc(strings.Split(tag, ",")[1:], IsOmit) }

// NullError returns the reason to refuse NULL for a type.
func NullError(t reflect.Type) error {
	return fmt.Errorf("it is NULL, which %v cannot hold: make the field a pointer, "+
		"or give it the tag option omitzero to read NULL as zero", t)
}
