package operator

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

type payment struct {
	Country, Card string
	Cents         int64
	At            time.Time
	Line          []byte
	Extra         map[string]any
	Payer         *struct{ Name, City string }
}

// A sample keeps what its key needs and nothing else, and still shows a function that uses more.
func TestScrub(t *testing.T) {
	for name, key := range map[string]func(*payment) string{
		"field":   func(p *payment) string { return p.Country },
		"pointer": func(p *payment) string { return p.Payer.City },
		"entry":   func(p *payment) string { return p.Extra["shop"].(string) },
		"word":    func(p *payment) string { return strings.Fields(string(p.Line))[1] },
		"prefix":  func(p *payment) string { return p.Card[:2] },
	} {
		p := &payment{
			"DE", "4977-secret", 4242, time.Unix(4242e5, 0).UTC(), []byte("secret GET 4242"),
			map[string]any{"shop": "north", "secret": 4242}, &struct{ Name, City string }{"secret", "Ulm"},
		}
		want := key(p)
		if !scrub(reflect.ValueOf(p).Elem(), func() bool { return key(p) == want }) || key(p) != want {
			t.Errorf("%s: the key is %q, want %q", name, key(p), want)
		}
		text := fmt.Sprint(p.Card, p.Cents, p.At.Unix(), string(p.Line), p.Extra, p.Payer)
		if strings.Contains(text, "secret") || strings.Contains(text, "4242") || p.Card == "" {
			t.Errorf("%s: the sample is %s", name, text)
		}
	}
}
