package terminal

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

const hostile = "a\x1b[31m\r\n\tb\u009b\u202e\U000e0001\x7fé"

func TestLine(t *testing.T) {
	got := Line(hostile + "\x9b")
	if want := "a�[31m�  b����é�"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONKeepsValues(t *testing.T) {
	var out bytes.Buffer
	err := json.NewEncoder(JSON(&out)).Encode(hostile)
	if err != nil || strings.ContainsFunc(out.String(), controls) {
		t.Fatalf("%q, %v", out.String(), err)
	}
	var back string
	err = json.Unmarshal(out.Bytes(), &back)
	if err != nil || back != hostile {
		t.Errorf("%q, %v", back, err)
	}
}
