package local

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// --restore=SOURCE is a restore from a savepoint file, or from nothing, in place of the restore point.
// It is a choice like the others: the log and the backups note it, so it can stay in a pod's arguments.

// EmptySource is the SOURCE without any state. A colon and any label may follow, to tell it from an earlier one.
const EmptySource = "empty"

// PointSource, with any label, is a plain --restore that differs from an earlier one. It is no SOURCE.
const PointSource = "point"

// sourceOf returns the SOURCE of the last such choice; "" if there is none.
func sourceOf(choices []string) string {
	for _, text := range slices.Backward(choices) {
		source, named := strings.CutPrefix(text, Restore+" ")
		word, _, _ := strings.Cut(source, ":")
		if named && word != PointSource {
			return source
		}
	}
	return ""
}

// sourceWithoutLog returns the SOURCE for a job without a log; "" if its newest backup comes after that restore.
func (r *run) sourceWithoutLog(ctx context.Context, backups []savepoint.File) (string, error) {
	source := sourceOf(r.opt.Choices)
	if source == "" || len(backups) == 0 {
		return source, nil
	}
	newest, err := backups[len(backups)-1].Check(ctx)
	if err != nil {
		return "", fmt.Errorf("askback: topology %q has no log, and cannot tell whether %s=%s was for an earlier "+
			"start: %w\nremove the cause, or that backup", r.plan.Name, Restore, savepoint.File(source), err)
	}
	return sourceOf(without(r.opt.Choices, newest.Spent)), nil
}

// startOver replaces r.log by a successor that begins from a SOURCE, with a new history of backups.
func (r *run) startOver(ctx context.Context, source string) (err error) {
	if !r.drains() {
		return r.canSave()
	}
	life := r.log.Life()
	if r.backups.history != "" {
		r.backups.history = savepoint.NewHistory(newID(), time.Now())
	}
	word, _, _ := strings.Cut(source, ":")
	if word == EmptySource {
		life.History = r.backups.history
		return r.startEmpty(ctx, life)
	}
	r.opt.From = savepoint.File(source)
	r.file, err = r.opt.From.Check(ctx)
	if err != nil {
		return err
	}
	// The file has had the effect of some choices. A log that was lost since knows nothing of them.
	applied := slices.DeleteFunc(without(r.file.Spent, life.Spent), func(text string) bool {
		return text == Restore+" "+source
	})
	return r.moveFromFile(ctx, natslog.Life{From: life.From, Spent: slices.Concat(life.Spent, applied)}, nil)
}

func (r *run) startEmpty(ctx context.Context, life natslog.Life) error {
	blocks, err := r.blocksOf(life, "")
	if err != nil {
		return err
	}
	var ends savepoint.Reader
	if err := ends.Read(ctx, blocks); err != nil {
		return err
	}
	was, choices := &ends.Manifest, savepoint.Choices{Restore: true}
	was.Created = time.Now()
	from := "nothing: each step begins empty, each source as a new one, and each sink writes its results again"
	return r.beginMove(ctx, life, "", blocks, was, choices, task.Compare(r.plan, was, choices), from)
}
