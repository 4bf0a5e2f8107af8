package withhold

import "testing"

func TestPasswordsWithASlash(t *testing.T) {
	for text, want := range map[string]string{
		"postgres://u:a/SECRET@h/db":      "postgres://u:xxxxx@h/db",
		`parse "amqp://u:1a/b/c@h": bad`:  `parse "amqp://u:xxxxx@h": bad`,
		"http://host:8080/users/@alice":   "http://host:8080/users/@alice",
		"http://[::1]:8080/users/@alice":  "http://[::1]:8080/users/@alice",
		"https://host/a:b/c@d and e@f.io": "https://host/a:b/c@d and e@f.io",
	} {
		if got := Passwords(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
