package nimbus

import (
	"encoding/json"
	"errors"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
)

// readable returns an answer without its private parts, or with them and without their marks.
func readable(value any, withholds bool) (json.RawMessage, error) {
	text, err := json.Marshal(value)
	if withholds {
		return withhold.JSON(text), err
	}
	return json.RawMessage(withhold.Reveal(string(text))), err
}

// readableError is readable for a refusal, which may quote why a topology has failed.
func readableError(err error, withholds bool) error {
	refused := &cluster.RequestError{Code: cluster.CodeInternal, Text: err.Error()}
	_ = errors.As(err, &refused)
	if withholds {
		return &cluster.RequestError{Code: refused.Code, Text: withhold.Text(refused.Text)}
	}
	return &cluster.RequestError{Code: refused.Code, Text: withhold.Reveal(refused.Text)}
}
