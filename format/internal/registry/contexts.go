package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
)

// maxContexts bounds the requests for one id.
const maxContexts = 100

// checkContexts fails if the source names no context, and the id of a record stands for another schema in some context
// than in the default one. Each context counts its own ids, and a record does not tell that of its writer.
func (c Client) checkContexts(ctx context.Context, id Key, found Schema) error {
	if id.ID == 0 || c.context() != "" || !rules.FromContext(ctx).RefusesRisks() { // a GUID is unique
		return nil
	}
	const remedy = `name the writer's context in Registry.Subject, such as %q, or ":.:" for the default one`
	var names []string
	blind := passing(c.do(ctx, "/contexts", &names))
	if len(names) > maxContexts {
		const text = "schema registry %s has more than %d contexts: " + remedy
		return bolt.Permanent(fmt.Errorf(text, c.URL, maxContexts, ":.eu:"))
	}
	for _, name := range names {
		if name == "." {
			continue
		}
		subject := ":." + strings.TrimPrefix(name, ".") + ":"
		other, err := c.get(sr.WithParams(ctx, sr.Subject(subject)), "/schemas/ids/"+id.String())
		if err == nil && other.Text != found.Text {
			return bolt.Permanent(fmt.Errorf("the id has another meaning in another context of the registry: "+
				remedy, subject))
		}
		blind = errors.Join(blind, passing(err))
	}
	if blind != nil {
		const text = "%w (the source compares the id across contexts; to do without that, " + remedy + ")"
		return fmt.Errorf(text, c.outage(blind), ":.eu:")
	}
	return nil
}
