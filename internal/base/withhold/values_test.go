package withhold

import "testing"

func TestValues(t *testing.T) {
	const none = NoValues + ")"
	for _, c := range [][2]string{
		{`topic "a" is gone`, `topic "a" is gone`},
		{
			`step "s" could not process tuple {a: "x\": }", b: 1}: parsing "x": bad` + "\nrun \"this\"",
			`step "s" could not process tuple ` + none + `: parsing "…": bad` + "\nrun \"this\"",
		},
		{`could not process tuple a.0>b.0#7 {s: "cut`, "could not process tuple a.0>b.0#7 " + none},
		{
			`t refuses row (1, "x"), value 1 of task a.0: column "c": Key (id)=(1) exists`,
			"t refuses row " + none + `: column "c": Key (id)=(…) exists`,
		},
		{
			`two rows have one key of the mirror, {A:1} and {A:2}: give the mirror a key`,
			"two rows have one key of the mirror, " + none + ": give the mirror a key",
		},
	} {
		if got := Values(c[0]); got != c[1] || Values(got) != got {
			t.Errorf("%s\nbecomes %s\nand then %s", c[0], got, Values(got))
		}
	}
}

func TestLiterals(t *testing.T) {
	const record = `{"age":"ada\u00e9 l","card":41111111}`
	for text, want := range map[string]string{
		`"age" is "adaé l": tag it "omitzero"`:   `"age" is "…": tag it "omitzero"`,
		`41111111 does not fit int16, max 32767`: `… does not fit int16, max 32767`,
		`its key "k": field "card"`:              `its key "…": field "card"`,
	} {
		if got := Literals(text, []byte(record)); got != want {
			t.Errorf("%s becomes %s", text, got)
		}
	}
}

func TestArguments(t *testing.T) {
	const (
		whole = `{"args":["--env=A=x","--env","B=x","-n=x","--dry-run","x]","-5","--","--x"],"signature":"eA=="}`
		names = `{"args":["--env=A=…","--env","…","-n=…","--dry-run","…","…","…","…"],"signature":null}`
	)
	if got := string(JSON([]byte(whole))); got != names {
		t.Error(got)
	}
}
