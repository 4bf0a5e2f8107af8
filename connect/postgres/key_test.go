package postgres

import (
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"
)

type freshID struct{}

func (freshID) Value() (driver.Value, error) { return rand.Text(), nil }

func routingKey[K any](id K) string {
	type row struct {
		Other string
		ID    K
	}
	c := Config{Open: func() (*sql.DB, error) { return nil, sql.ErrConnDone }, Table: "t", Key: []string{"id"}}
	return string(typedSink[row]{c}.NewKey()(nil, row{rand.Text(), id}))
}

func TestEqualKeysShareATask(t *testing.T) {
	noon := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	for column, keys := range map[string][2]string{
		"text":    {routingKey(""), routingKey(new(""))},
		"citext":  {routingKey("Ärger"), routingKey(sql.NullString{String: "äRGER", Valid: true})},
		"char(4)": {routingKey("a"), routingKey([]byte("a  "))},
		"uuid":    {routingKey("A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"), routingKey("{a0eebc999c0b4ef8bb6d6bb9bd380a11}")},
		"numeric": {routingKey("+070.0"), routingKey[any](70)},
		"integer": {routingKey(1.2), routingKey(1.7)},
		"date":    {routingKey(noon), routingKey(noon.Add(time.Hour))},
	} {
		if keys[0] != keys[1] || keys[0] == "" {
			t.Errorf("one key of a column of %s is %q", column, keys)
		}
	}
	if routingKey("a") == routingKey("b") || routingKey(1) == routingKey(2) || routingKey([16]byte{0x81}) == routingKey([16]byte{0x82}) {
		t.Error("different keys are not spread")
	}
	if key := routingKey(freshID{}); key != "" {
		t.Errorf("a random key is %q, and a replay would not repeat that", key)
	}
}
