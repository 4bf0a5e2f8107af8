package sink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

func TestWarnsWhenItSkipsWithoutAChecksum(t *testing.T) {
	here := func() gather.Check { return gather.Check{} }
	for want, here := range map[string]func() gather.Check{"another context": nil, "": here} {
		var log strings.Builder
		ctx, leave := guest.Enter(t.Context(), slog.New(slog.NewTextHandler(&log, nil)))
		p := new(Positioned)
		p.move = gather.Move{Here: here, Run: guest.Of(ctx)}
		var channel msgid.Channel
		p.At.IDs.Advance(channel, 2)
		for seq := range msgid.Seq(3) {
			p.Admit(msgid.ID{Channel: channel, Seq: seq + 1})
		}
		leave()
		if strings.Count(log.String(), "\n") != min(len(want), 1) || !strings.Contains(log.String(), want) {
			t.Errorf("the log is %q, want %q", &log, want)
		}
	}
}
