package follow

import "testing"

func TestSnapshotHides(t *testing.T) {
	for text, hides := range map[string]map[uint32]bool{
		"10:10:":                           {9: false, 10: true, 11: true},
		"10:20:10,14":                      {10: true, 11: false, 14: true, 19: false, 20: true},
		"4294967290:4294967290:":           {4294967289: false, 3: true},
		"4294967290:4294967301:4294967290": {4294967290: true, 4294967291: false, 4: false, 5: true},
	} {
		s, err := parseSnapshot(text)
		if err != nil {
			t.Fatal(err)
		}
		for xid, want := range hides {
			if s.hides(xid) != want {
				t.Errorf("%s hides %d: got %v", text, xid, !want)
			}
		}
	}
}
