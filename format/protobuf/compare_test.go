package protobuf_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
	"google.golang.org/protobuf/types/known/sourcecontextpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/protobuf"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// versions returns a registry whose subject has these schemas, with the ids 1, 2 and so on.
func versions(t *testing.T, schemas ...sr.Schema) format.Registry {
	fake := srfake.New()
	t.Cleanup(fake.Close)
	for i, s := range schemas {
		s.Type = sr.TypeProtobuf
		fake.SeedSchema("s", i+1, i+1, s)
	}
	return format.Registry{URL: fake.URL(), Subject: "s"}
}

const one = "\x00\x00\x00\x00\x01\x00"

// want checks for a permanent error with a text, or for none.
func want(t *testing.T, what string, err error, text string) {
	t.Helper()
	if text == "" && err != nil || text != "" && (!bolt.IsPermanent(err) || !strings.Contains(err.Error(), text)) {
		t.Errorf("%s: got %v, want %q", what, err, text)
	}
}

func TestFieldsAreCompared(t *testing.T) {
	for fields, c := range map[string]struct{ source, sink string }{
		`int64 seconds = 1 [(x) = {a: 1}, b = 2]; int32 nanos = 0x2; reserved 4 to 5; option c = 3;`: {},
		`int64 seconds = 1; int32 nanos = 2; map<string, Timestamp> more = 3;`:                       {},
		`int64 seconds = 1;`:                                                           {"", "field google.protobuf.Timestamp.nanos is set"},
		`int32 seconds = 1; int32 nanos = 2;`:                                          {},
		`int64 seconds = 1; int64 nanos = 2;`:                                          {},
		`int64 user = 1; int32 nanos = 2;`:                                             {},
		`int64 seconds = 2; int32 nanos = 1;`:                                          {"field seconds: it has the number 2", "field seconds: it has the number 2"},
		`sint64 seconds = 1; int32 nanos = 2;`:                                         {"field seconds: it is sint64", "field seconds: it is sint64"},
		`oneof o { string seconds = 1; }`:                                              {"field seconds: it is string", "field seconds: it is string"},
		`repeated int64 seconds=1; int32 nanos=2;`:                                     {"field seconds: it is written as repeated", ""},
		`optional int64 seconds = 1; optional int32 nanos = 2; required bool utc = 3;`: {"", "field utc: the schema requires it"},
	} {
		f := protobuf.Registered[*timestamppb.Timestamp](versions(t, sr.Schema{Schema: "message Timestamp {" + fields + "}"}))
		_, err := decode(t, f, one)
		want(t, "source of "+fields, err, c.source)
		_, err = encode(t, f, &timestamppb.Timestamp{Seconds: 1, Nanos: 2})
		want(t, "sink to "+fields, err, c.sink)
	}
}

// A registry lets a field change among the types of one wire format. Only a number that would be cut is refused.
func TestNumbersAreNotCut(t *testing.T) {
	under := func(fields string) format.Format[*timestamppb.Timestamp] {
		return protobuf.Registered[*timestamppb.Timestamp](versions(t, sr.Schema{Schema: "message Timestamp {" + fields + "}"}))
	}
	for _, c := range []struct {
		typ            string
		n              int64
		reads, written bool // as int32, and from int64
	}{
		{"int64", -1 << 31, true, true}, {"int64", -1<<31 - 1, false, true}, {"int64", 1 << 31, false, true},
		{"uint32", 1<<31 - 1, true, true}, {"uint32", 1 << 31, false, true}, {"uint32", 1 << 32, false, false},
		{"uint64", -1, false, false}, {"int32", -1, true, true}, {"bool", 2, true, false},
	} {
		f := under(c.typ + " seconds = 1; " + c.typ + " nanos = 2;")
		got, err := decode(t, f, one+"\x10"+string(binary.AppendUvarint(nil, uint64(c.n))))
		if !c.reads {
			wantFault(t, err, "Timestamp.nanos has a number")
		} else if err != nil || int64(got.Nanos) != c.n {
			t.Errorf("%s %d is read as %v, %v", c.typ, c.n, got, err)
		}
		if _, err = encode(t, f, &timestamppb.Timestamp{Seconds: c.n}); !c.written {
			wantFault(t, err, "Timestamp.seconds has a number")
		} else if err != nil {
			t.Errorf("%d as %s: %v", c.n, c.typ, err)
		}
	}
}

func TestSchemasInOtherGrammarsAreRead(t *testing.T) {
	for _, schema := range []string{
		`message Timestamp { option (x) = [{a: 1}, {a: 2}]; int64 seconds = 1 [(y) = ["a", "b"]]; }`,
		`edition = "2024"; import option "o.proto";
		export message Timestamp { local enum E { A = 0; } int64 seconds = 1; }`,
	} {
		f := protobuf.Registered[*timestamppb.Timestamp](versions(t, sr.Schema{Schema: schema}))
		got, err := encode(t, f, &timestamppb.Timestamp{Seconds: 7}) // it fails if the schema lacks the field
		if got != one+"\x08\x07" || err != nil {
			t.Errorf("%s: written as %q, %v", schema, got, err)
		}
	}
}

func TestNestedTypesAreCompared(t *testing.T) {
	for schema, text := range map[string]string{
		`message Type { Context source_context = 5; } message Context { string file_name = 1; }`:      "",
		`message Type { google.protobuf.SourceContext source_context = 5; }`:                          "",
		`message Type { google.protobuf.Duration source_context = 5; }`:                               "it is google.protobuf.Duration",
		`package p; message Type { .p.Type.C source_context = 5; message C { bool file_name = 1; } }`: "field source_context: field file_name: it is bool",
		`message Type { Syntax syntax = 6; } enum Syntax { SYNTAX_PROTO3 = 0; SYNTAX_PROTO2 = 1; }`:   "field syntax: SYNTAX_PROTO3 is 0",
		`message Type { repeated F fields = 2; } message F { map<string, string> options = 9; }`:      "field fields: field options: field value: it is string",
		`message Other {}`: "it has no message Type",
	} {
		r := versions(t, sr.Schema{Schema: schema})
		_, err := decode(t, protobuf.Registered[*typepb.Type](r), one)
		want(t, schema, err, text)
		if r.RejectUnreadable = true; text != "" {
			_, err = decode(t, protobuf.Registered[*typepb.Type](r), one)
			wantFault(t, err, text)
		}
	}
	_, err := decode(t, protobuf.Registered[*structpb.Value](versions(t, sr.Schema{Schema: `message Value { double number_value = 2; bool bool_value = 4; }`})), one)
	want(t, "a oneof that the writer lacks", err, "holds only one")

	f := protobuf.Registered[*typepb.Type](versions(t, sr.Schema{Schema: `message Type { repeated F fields = 2; C source_context = 5; } message F { string name = 4; } message C {}`}))
	for text, v := range map[string]*typepb.Type{
		"":                 {Fields: []*typepb.Field{{Name: "a"}}},
		"packed is set":    {Fields: []*typepb.Field{{Name: "a"}, {Packed: true}}},
		"file_name is set": {SourceContext: &sourcecontextpb.SourceContext{FileName: "a"}},
	} {
		_, err := encode(t, f, v)
		want(t, fmt.Sprint(v), err, text)
	}
}

func TestRenamedFieldMatchesByNumber(t *testing.T) {
	ctx := t.Context()
	f := protobuf.Registered[*timestamppb.Timestamp](versions(t, sr.Schema{Schema: "message Timestamp { int64 epoch = 1; int32 nanos = 2; }"}))
	v := &timestamppb.Timestamp{Seconds: 7}
	record := must.Get(must.Get(f.NewEncoder()).Append(ctx, nil, &v))
	if err := must.Get(f.NewDecoder()).Decode(ctx, record, &v); v.Seconds != 7 || err != nil {
		t.Errorf("%v, %v", v, err)
	}
}

func TestOtherMessageOnTheTopic(t *testing.T) {
	r := versions(t, sr.Schema{Schema: "message Other {}"}, sr.Schema{Schema: "message Timestamp { int64 seconds = 1; }"})
	_, err := decode(t, protobuf.Registered[*timestamppb.Timestamp](r), one)
	wantFault(t, err, "it has no message Timestamp")
}

// Release 0.2 wrote under the newest version, whatever its fields.
func TestSinkReplaysUnderTheNewestVersion(t *testing.T) {
	r := versions(t, sr.Schema{Schema: "message Timestamp { int64 seconds = 1; int32 nanos = 2; }"}, sr.Schema{Schema: "message Timestamp {}"})
	e, v := must.Get(protobuf.Registered[*timestamppb.Timestamp](r).NewEncoder()), &timestamppb.Timestamp{Seconds: 1}
	for under, id := range map[rules.Rules]byte{rules.Sixth: 2, rules.Latest: 1} {
		if record, err := e.Append(rules.NewContext(t.Context(), under), nil, &v); err != nil || record[4] != id {
			t.Errorf("rules %d: %q, %v", under, record, err)
		}
	}
}

func TestSinkTakesTheVersionThatFits(t *testing.T) {
	own := sr.Schema{Schema: "message Timestamp { int64 seconds = 1; int32 nanos = 2; }"}
	for _, newer := range []string{"message Timestamp { int64 seconds = 1; }", "message Timestamp { string zone = 1; }", "message Timestamp { int64 epoch = 1; int32 nanos = 2; }"} {
		got, err := encode(t, protobuf.Registered[*timestamppb.Timestamp](versions(t, own, sr.Schema{Schema: newer})), &timestamppb.Timestamp{})
		if got != one || err != nil {
			t.Errorf("before %s: %q, %v", newer, got, err)
		}
	}
	encrypting := sr.Schema{Schema: own.Schema + " ", SchemaRuleSet: &sr.SchemaRuleSet{DomainRules: []sr.SchemaRule{
		{Name: "hide", Kind: sr.SchemaRuleKindTransform, Mode: sr.SchemaRuleModeWriteRead, Type: "ENCRYPT"}}}}
	_, err := encode(t, protobuf.Registered[*timestamppb.Timestamp](versions(t, own, encrypting)), &timestamppb.Timestamp{})
	want(t, "a rule", err, "would write clear text")
}
