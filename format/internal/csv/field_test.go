package csv

import "testing"

func TestHasKeyAgreesWithKeyOf(t *testing.T) {
	names := []string{
		"", "a", "A b", "a_B-", "\ufeffab\u00a0", "abc", "'=a", "=a", "'a", "é", "E\u0301", "e", "aé", "ệ", "e\u0302\u0323",
		"Сумма", "сумма ", "сумм", "금액", "\u1100\u1173\u11b7액", "金額", "K", "\u212a", "İ", "i", "\xff", "a\tb",
	}
	for _, a := range names {
		for _, b := range names {
			key := keyOf([]byte(b))
			if want := keyOf([]byte(a)) == key; hasKey([]byte(a), key) != want {
				t.Errorf("hasKey(%q, %q) is not %v", a, key, want)
			}
		}
	}
}
