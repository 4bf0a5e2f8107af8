package kafka

import "testing"

func TestLedgerOfEarlierRelease(t *testing.T) {
	position, l := parseLedger("somewhere\nmirror totals/AAAA 7")
	if position != "somewhere" || l != (ledger{Holder: "totals/AAAA", Count: 7}) {
		t.Fatalf("got %q and %+v", position, l)
	}
	l.Step, l.Serial, l.Asks = "a {step}", 1<<62, 1<<63+1
	position, again := parseLedger(l.after("further"))
	if position != "further" || again != l {
		t.Errorf("got %q and %+v, want %+v", position, again, l)
	}
}
