package secret

import (
	"testing"

	"github.com/askback/askback/internal/testkit/storedjson"
)

func TestStoredFieldsAreRead(t *testing.T) {
	storedjson.Check[content](t, "testdata/stored/content.txt")
}
