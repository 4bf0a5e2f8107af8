package logfile_test

import (
	"bytes"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

func TestCopiesHaveFiles(t *testing.T) {
	ctx, task, log := t.Context(), msgid.Alias{Operator: "count"}, memlog.New(memlog.Options{})
	writer, _, err := checkpoint.Open(ctx, log, task, checkpoint.Options{})
	must.Do(t, err)
	up := changelog.InMemory([]byte("state"))
	up.ID.Number = 1
	must.Get(writer.BeginFile(up).Step(ctx))

	var file, got bytes.Buffer
	w, alias := must.Get(logfile.NewWriter(&file, logfile.Header{})), checkpoint.FileAlias(task, up.ID)
	for _, e := range must.Get(memlog.Copy(ctx, log, []msgid.Alias{task})).Entries(alias) {
		must.Do(t, w.Add(alias, e))
	}
	must.Do(t, w.Close(100))
	_, log, err = logfile.Read(&file)
	must.Do(t, err)
	if err := must.Get(checkpoint.Peek(ctx, log, task, checkpoint.Options{})).Fetch(ctx, up.File, &got); err != nil || got.String() != "state" {
		t.Errorf("%q, %v", &got, err)
	}
}
