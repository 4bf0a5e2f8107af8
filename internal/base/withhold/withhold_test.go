package withhold

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"task a.0: " + Private("x") + "; retry":     "task a.0: " + Note + "; retry",
		Private("x") + ": refused: " + Private("y"): "…: refused: " + Note,
		"cut " + Private("long")[:8] + " and more":  "cut " + Note,
		Private("a" + Private("b") + "c"):           Note,

		// Earlier releases have stored these.
		`step "s" could not process tuple "x": bad x`:         `step "s" could not process tuple ` + Note,
		`could not process tuple a.0>b.0#7 {s: "x\"}: bad`:    "could not process tuple a.0>b.0#7 " + Note,
		`table t refuses row (1, "x"), value 1 of task a.0`:   "table t refuses row " + Note,
		`table t refuses tuple a.0>b.0#7 with row (1): ERROR`: "table t refuses tuple a.0>b.0#7 with row " + Note,
		"skips tuple b.0:7:9f3a1c07b2e4":                      "skips tuple b.0:7:…",
	} {
		if got := Text(text); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if got := throughJSON(t, text); got != want {
			t.Errorf("in JSON got %s\nwant %s", got, want)
		}
	}
}

// throughJSON withholds a text as part of an answer.
func throughJSON(t *testing.T, text string) string {
	answer, _ := json.Marshal([]string{text, "next"})
	var back []string
	err := json.Unmarshal(JSON(answer), &back)
	if err != nil || len(back) != 2 || back[1] != "next" {
		t.Fatalf("%q becomes %q: %v", text, back, err)
	}
	return back[0]
}

func TestJSONHidesFailureAndSkips(t *testing.T) {
	got := string(JSON([]byte(`{"tuple":"x","cause":"y","skip":"b.0:7:9f3a1c07b2e4","skips":["a","b"]}`)))
	if want := `{"cause":"` + Note + `"}`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Nothing within a private part ends it, wherever the text is cut.
func FuzzPrivate(f *testing.F) {
	for _, seed := range []string{end, "›\xff⟧", "›" + end + "⟧", "›" + begin + "⟧", `"\`} {
		f.Add(seed, uint8(200))
	}
	f.Fuzz(func(t *testing.T, data string, cut uint8) {
		text := Private(data + "secret")
		text = strings.ToValidUTF8(text[:min(len(text), len(begin)+int(cut))], "")
		if Text(text) != Note || throughJSON(t, text) != Note {
			t.Errorf("%q shows %q", text, Text(text))
		}
	})
}

func TestLogLine(t *testing.T) {
	const head = `{"level":"warn","ts":"2027-01-04T15:00:00Z",`
	const other = "output of the program " + Note
	for _, c := range [][2]string{
		{head + `"msg":"task begins","task":"a.0"}`, head + `"msg":"task begins","task":"a.0"}`},
		{head + `"msg":"tuple given up","id":"a#7","error":"x"}`,
			head + `"msg":"tuple given up","id":"a#7","more":"` + Note + `"}`},
		{head + `"msg":"x","task":"a.0","id":"x"}`, head + `"msg":"` + Note + `","task":"a.0"}`},
		{head + `"msg":"x","task":"x y"}`, head + `"msg":"` + Note + `"}`},
		{head + `"msg":"task begins","error":"a line that is cut`, other},
		{`{"level":"x","ts":"2027-01-04T15:00:00Z","msg":"task begins"}`, other},
		{"panic: x", other},
	} {
		if got := string(LogLine([]byte(c[0] + "\n"))); got != c[1]+"\n" {
			t.Errorf("got  %swant %s", got, c[1])
		}
	}
}

func TestPasswords(t *testing.T) {
	for text, want := range map[string]string{
		"host=h password = s3\"cret port=x":      "host=h password = xxxxx port=x",
		`PASSWORD='a \' b' sslpassword=a\ b c=d`: "PASSWORD=xxxxx sslpassword=xxxxx c=d",
		"password='not closed":                   "password=xxxxx",
		`parse "nats://u:p@ss@h:x": bad port`:    `parse "nats://u:xxxxx@h:x": bad port`,
		"give --secret-file db-password=PATH":    "give --secret-file db-password=PATH",
		"password authentication failed":         "password authentication failed",
		"http://h:80/?to=a@b":                    "http://h:80/?to=a@b",
	} {
		if got := Passwords(text); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		encoded, _ := json.Marshal(text)
		var got string
		err := json.Unmarshal([]byte(PasswordsInJSON(string(encoded))), &got)
		if err != nil || got != want {
			t.Errorf("in JSON got %s, %v\nwant %s", got, err, want)
		}
	}
}
