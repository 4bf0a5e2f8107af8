package upgrade

import "testing"

func TestPartitionsLoseTheRefusal(t *testing.T) {
	const table = "partitions1 \x03 the real table"
	// A table with one partition, whose position is the text.
	const refusing = "partitions1 \x03\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01" +
		"\x00\x01*\x00\x00\x00\x00\x00\x00\x00\x83\x01" + refusal
	for _, left := range []string{table, refusing + table} {
		if got := Partitions([]byte(left)); string(got) != table {
			t.Errorf("%q becomes %q", left, got)
		}
	}
}
