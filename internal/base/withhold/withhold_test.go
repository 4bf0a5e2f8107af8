package withhold

import "testing"

func TestLine(t *testing.T) {
	for line, want := range map[string]string{
		`{"error":"task b.0 could not process tuple a.0>b.0#7 {s: \"x\\\"}: bad x","in":1}`:       `{"error":"task b.0 could not process tuple a.0>b.0#7 ` + Note + `","in":1}`,
		`{"error":"could not process tuple \"x\", and the line is cut`:                            `{"error":"could not process tuple ` + Note,
		`{"msg":"tuple given up","id":"a.0>b.0#7","error":"bad x","errorVerbose":"x"}`:            `{"msg":"tuple given up","id":"a.0>b.0#7","error":"` + Note + `"}`,
		`step "s" could not process tuple "x": bad x`:                                             `step "s" could not process tuple ` + Note,
		`{"text":"skips tuple b.0:7:9f3a1c07b2e4","skip":"b.0:7:9f3a1c07b2e4","skips":["a","b"]}`: `{"text":"skips tuple b.0:7:…"}`,
		`{"msg":"a tuple is late","error":"none"}`:                                                `{"msg":"a tuple is late","error":"none"}`,
	} {
		if got := string(Line([]byte(line + "\n"))); got != want+"\n" {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}
