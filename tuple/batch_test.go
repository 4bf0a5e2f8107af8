package tuple

import (
	"fmt"
	"testing"
)

// A batch ends before a mark, at the end of the payload, and before an item that is cut short. The cursor goes on from there.
func TestBatch(t *testing.T) {
	payload := append(AppendEnd([]byte{0x91, 1, 0x91, 2}), 0x91, 3)
	for tail, want := range map[string]string{"": "[1 2 of 2] end [3 of 1] false", "\x91": "[1 2 of 2] end [3 of 1] true"} {
		var c Cursor
		var b Batch
		c.Reset(append(payload, tail...), Origin{First: 5})
		got := ""
		item, err := c.Next()
		for ; item != None; item, err = c.Next() {
			if item == End {
				got += "end "
				continue
			}
			got += "["
			for b.Reset(&c); b.Next(); {
				got += fmt.Sprint(b.Tuple().Int(0), " ")
			}
			got += fmt.Sprintf("of %d] ", b.Taken())
		}
		if got += fmt.Sprint(err != nil); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
