package routine

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestStopEndsAndAwaitsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan bool, 2)
		slow := func(ctx context.Context) {
			came := Await(ctx, nil)
			time.Sleep(time.Hour)
			ended <- came
		}
		stop := Start(t.Context(), slow, slow)
		if stop(); len(ended) != 2 || <-ended {
			t.Error("stop has returned before both had ended by their context")
		}
		stop()
	})
}

func TestOneSignalStandsForMany(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(io.EOF)
	if Offer(c, struct{}{}) || !errors.Is(Send(ctx, c, struct{}{}), io.EOF) {
		t.Error("a full channel has taken more")
	}
	if !Ready(c) || Ready(c) || Within(time.Millisecond, c) {
		t.Error("want exactly one signal")
	}
}
