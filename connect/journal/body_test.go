package journal

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	for body, want := range map[string]string{
		"{\n  \"a\": [1,\r\n 2]\n}\n":        `{"a":[1,2]}`,
		"\ufeff[ {\"a\":\"x\\ny\"} ,\n[2] ]": "{\"a\":\"x\\ny\"}\n[2]",
		"1\n\n [2,3]\r\n[]\n\"<\"":           "1\n2\n3\n\"<\"",
		"[]":                                 "",
		" \n":                                "error: no JSON value",
		"2026-12-26":                         "error: line 1 has more than one",
		"1\n{} {}":                           "error: line 2 has more than one",
		"1\n\n\n{\n\"a\":x}":                 "error: line 5 is not JSON",
		"[1,\n2":                             "error: ends within",
		"1\n]":                               "error: line 2 is not JSON",
		"\"\xff\"":                           "error: not UTF-8",
		strings.Repeat("[", 20000):           "error: max depth",
	} {
		kept, _, err := parseValues([]byte(body), true)
		if why, bad := strings.CutPrefix(want, "error: "); bad != (err != nil) || bad && !strings.Contains(err.Error(), why) || !bad && string(kept) != want {
			t.Errorf("%.40q: %q, %v; want %q", body, kept, err, want)
		}
	}
}

// FuzzValues holds that the lines are values, and that one value is taken with its meaning.
func FuzzValues(f *testing.F) {
	for _, s := range []string{"", "1\n2", "[1,\n[2]]", "{\n}", "1 2", "\ufeff[]", "\"\xff\""} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		kept, n, err := parseValues(body, true)
		if err == nil && n > 0 {
			if again, lines, err := parseLines(bytes.Clone(kept)); err != nil || lines != n || !bytes.Equal(again, kept) {
				t.Fatalf("%d lines %q: %d, %v", n, kept, lines, err)
			}
		}
		var want, got any
		if json.Unmarshal(body, &want) == nil && bytes.Equal(body, bytes.ToValidUTF8(body, nil)) {
			kept, _, err := parseValues(body, false)
			if err != nil || json.Unmarshal(kept, &got) != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%q, %v", kept, err)
			}
		}
	})
}
