// Package sizes holds the limits of a record and a message, in bytes (docs/design/channels.md). The one
// that can be set comes in the context of a task's calls, so it passes through a user's wrappers of
// sources and formats.
package sizes

import (
	"cmp"
	"context"
	"fmt"
)

const (
	// DefaultRecord and MaxRecord are the default and the highest setting.
	DefaultRecord = 32 << 20
	MaxRecord     = 64 << 20
	// MaxMessage is the longest frame. It leaves room for what a dead letter adds to a value.
	MaxMessage = MaxRecord + 1<<20
)

// Flag names the setting in errors.
const Flag = "--max-record (askback.WithMaxRecord)"

type (
	settingKey struct{}
	limitKey   struct{}
)

// WithSetting returns the context of a run with a setting; 0 is the default.
func WithSetting(ctx context.Context, bytes int) context.Context {
	return context.WithValue(ctx, settingKey{}, bytes)
}

// Setting returns the setting of a run.
func Setting(ctx context.Context) int {
	bytes, _ := ctx.Value(settingKey{}).(int)
	return cmp.Or(bytes, DefaultRecord)
}

// A Limit is the length of the longest record. It is 0 outside of a task, and under the rules of a
// release without the setting: each source and format then has a limit of its own.
type Limit int

// WithLimit returns the context for calls under a limit.
func WithLimit(ctx context.Context, l Limit) context.Context {
	return context.WithValue(ctx, limitKey{}, l)
}

// LimitOf returns the limit of a call.
func LimitOf(ctx context.Context) Limit {
	l, _ := ctx.Value(limitKey{}).(Limit)
	return l
}

// GivenLimitOf is LimitOf if the run has a setting, and else 0. It is for sources whose outside
// bounds a record, and hands it over whole.
func GivenLimitOf(ctx context.Context) Limit {
	if bytes, _ := ctx.Value(settingKey{}).(int); bytes == 0 {
		return 0
	}
	return LimitOf(ctx)
}

// Check returns a *LimitError if a record of n bytes is above the limit.
func (l Limit) Check(n int) error {
	if l != 0 && n > int(l) {
		return &LimitError{l}
	}
	return nil
}

// A LimitError is the fault of a record above the setting.
type LimitError struct{ Limit Limit }

func (e *LimitError) Error() string {
	if e.Limit >= MaxRecord {
		return fmt.Sprintf("the record has more than %d bytes, which is the most that %s allows", e.Limit, Flag)
	}
	return fmt.Sprintf("the record has more than %d bytes: raise %s, up to 64MiB", e.Limit, Flag)
}
