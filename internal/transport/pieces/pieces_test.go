package pieces

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestJoiner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j Joiner
		add := func(id uint64, offset uint32, data, want string) {
			t.Helper()
			raw := Piece{ID: id, Length: 4, Offset: offset, Data: []byte(data)}.Append(nil)
			if got := j.Add("a", Decode(raw)); !Is(raw) || string(got) != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		add(1, 0, "ab", "")
		add(2, 0, "AB", "") // of another incarnation
		add(1, 2, "cd", "abcd")
		add(2, 2, "CD", "ABCD")
		add(3, 0, "a", "")
		add(3, 2, "c", "") // behind a hole
		add(3, 1, "bcd", "")
		add(4, 0, "abcde", "")
		for id := range uint64(mostOpen + 1) {
			add(id, 0, "ab", "")
		}
		add(0, 2, "cd", "")
		add(1, 2, "cd", "abcd")
		time.Sleep(2 * forgetAfter)
		add(2, 2, "cd", "")
	})
}
