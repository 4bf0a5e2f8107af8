package operator

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/apipb"

	"github.com/askback/askback/internal/testkit/must"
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

// A message refers to the tables of its type, which must stay as they are.
func TestScrubMessage(t *testing.T) {
	whole := &apipb.Api{Name: "secret", Methods: []*apipb.Method{{Name: "key", RequestTypeUrl: "secret"}}}
	const unknownField = "\x7a\x06secret"
	sample := new(apipb.Api)
	must.Do(t, proto.Unmarshal(append(must.Get(proto.Marshal(whole)), unknownField...), sample))
	scrub(reflect.ValueOf(&sample).Elem(), func() bool { return sample.Methods[0].Name == "key" })
	text := string(must.Get(proto.Marshal(sample)))
	if strings.Contains(text, "secret") || !strings.Contains(text, "key") {
		t.Errorf("the sample is %q", text)
	}
	again := new(apipb.Api)
	must.Do(t, proto.Unmarshal(must.Get(proto.Marshal(whole)), again))
	if !proto.Equal(again, whole) {
		t.Errorf("another message is read as %v", again)
	}
}

type currency struct{ Code, Name string }

var euro = currency{"EUR", "euro"}

// A priced reads itself, and then refers to a variable.
type priced struct {
	Cents int64
	In    *currency
}

func (p priced) MarshalText() ([]byte, error) { return fmt.Append(nil, p.Cents), nil }

func (p *priced) UnmarshalText(text []byte) error {
	p.In = &euro
	_, err := fmt.Sscan(string(text), &p.Cents)
	return err
}

func TestScrubLeavesWhatIsShared(t *testing.T) {
	var sample priced
	must.Do(t, sample.UnmarshalText([]byte("4242")))
	scrub(reflect.ValueOf(&sample).Elem(), func() bool { return sample.In.Code == "EUR" })
	if sample.Cents == 4242 || euro.Name != "euro" {
		t.Errorf("the sample has %d cents, and the variable is %v", sample.Cents, euro)
	}
}

func TestScrubLeavesAZone(t *testing.T) {
	type day time.Time
	zone := time.FixedZone("east", 3600)
	sample := day(time.Unix(4242e5, 0).In(zone))
	scrub(reflect.ValueOf(&sample).Elem(), func() bool { return true })
	if name, offset := time.Unix(0, 0).In(zone).Zone(); zone.String() != "east" || name != "east" || offset != 3600 {
		t.Errorf("the zone is %v, with %s at %d", zone, name, offset)
	}
}
