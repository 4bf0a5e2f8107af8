package natslog

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
)

// Tasks returns the aliases that have entries, as text and sorted.
func (l *Log) Tasks(ctx context.Context) ([]string, error) {
	tasks, err := l.written(ctx, l.root(l.instance)+anyTask)
	tasks = slices.DeleteFunc(tasks, func(subject string) bool { return strings.Contains(subject, filesMark) })
	for i, subject := range tasks {
		tasks[i] = strings.TrimPrefix(subject, l.root(l.instance))
	}
	return tasks, err
}

// written returns the subjects that match a filter and have entries, sorted.
func (l *Log) written(ctx context.Context, filter string) ([]string, error) {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	var info *jetstream.StreamInfo
	s, err := l.js.Stream(ctx, l.name)
	if err == nil {
		info, err = s.Info(ctx, jetstream.WithSubjectFilter(filter))
	}
	if err != nil {
		return nil, fmt.Errorf("list the subjects of stream %s: %w", l.name, apiFailure(err))
	}
	return slices.Sorted(maps.Keys(info.State.Subjects)), nil
}
