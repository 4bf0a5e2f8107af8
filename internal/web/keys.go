package web

import (
	"context"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
)

// hotKeys are the hottest keys of an operator, or why there are none.
type hotKeys struct {
	*view.Keys // nil: they were not read yet
	Error      string
}

// keysEvery is how often the tasks of an operator are asked for their hottest keys, as long as somebody looks.
const keysEvery = 2 * time.Second

// keys returns the hottest keys of an operator, as they were a moment ago. They are read as tuples are: with the permissions of the user.
func (h *Page) keys(name, operator string) *hotKeys {
	f, err := h.feeds.look("keys "+name+" "+operator, func(ctx context.Context, c *client.Client, f *feed) error {
		for {
			tasks, err := c.Keys(ctx, name, operator)
			if err != nil {
				return err
			}
			f.set(view.OfKeys(operator, tasks))
			if retry.Sleep(ctx, keysEvery) != nil {
				return nil
			}
		}
	})
	if err != nil {
		return &hotKeys{Error: err.Error()}
	}
	keys, err := f.last()
	if err != nil {
		return &hotKeys{Error: err.Error()}
	}
	return &hotKeys{Keys: keys}
}
