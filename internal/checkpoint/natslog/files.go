package natslog

import (
	"context"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// filesMark follows the operator in the subject of a file: "count~.3-ID" is one of count.3. That has two
// tokens as an alias has, for no other subjects of a log reach it from a cluster's workers.
const filesMark = "~."

// FileSubjects returns what stands in place of an alias in a filter for the files of an operator's tasks.
func FileSubjects(operator string) string { return operator + filesMark + "*" }

// filesOf returns what the subjects of a task's files begin with.
func (l *Log) filesOf(task msgid.Alias) string {
	return l.root(l.instance) + task.Operator + filesMark + strconv.Itoa(task.Index) + "-"
}

// Files implements checkpoint.Log.
func (l *Log) Files(ctx context.Context, task msgid.Alias) (ids []changelog.ID, err error) {
	subjects, err := l.written(ctx, l.root(l.instance)+FileSubjects(task.Operator))
	prefix := l.filesOf(task)
	for _, subject := range subjects {
		if name, ok := strings.CutPrefix(subject, prefix); ok {
			if id, ok := checkpoint.ParseFileID(name); ok {
				ids = append(ids, id)
			}
		}
	}
	return ids, err
}
