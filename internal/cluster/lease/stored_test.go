package lease

import (
	"testing"

	"github.com/askback/askback/internal/testkit/storedjson"
)

func TestStoredFieldsAreRead(t *testing.T) {
	storedjson.Check[Claim](t, "testdata/stored/claim.txt")
}
