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
	ctx, cancel := l.limit(ctx)
	defer cancel()
	var info *jetstream.StreamInfo
	s, err := l.js.Stream(ctx, l.name)
	if err == nil {
		info, err = s.Info(ctx, jetstream.WithSubjectFilter(l.subjects()))
	}
	if err != nil {
		return nil, fmt.Errorf("list the tasks in stream %s: %w", l.name, apiFailure(err))
	}
	tasks := slices.Sorted(maps.Keys(info.State.Subjects))
	for i, subject := range tasks {
		tasks[i] = strings.TrimPrefix(subject, strings.TrimSuffix(l.subjects(), ">"))
	}
	return tasks, nil
}
