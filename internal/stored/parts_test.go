package stored

import (
	"fmt"
	"testing"
)

// formats has the versions of the parts in each released format. Add rows; never change one.
var formats = map[int]string{
	1: "record 1, core 3, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 1, files 1, jetstream 1, through 1",
	2: "record 1, core 4, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1",
	3: "record 1, core 5, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1",
	4: "record 1, core 6, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1",
	5: "record 1, core 7, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1, savepoint 1, lineage 1",
	6: "record 1, core 7, state 2, backtrack 2, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1, savepoint 1, lineage 1, manifest 3",
	7: "record 1, core 8, state 2, backtrack 3, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1, savepoint 2, lineage 1, manifest 3, object sink 1, keyring 1, parquet rows 1",
	8: "record 1, core 8, state 2, backtrack 3, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1, savepoint 2, lineage 1, manifest 3, object sink 1, keyring 1, parquet rows 1",
	9: "record 1, core 9, state 2, backtrack 3, ack 1, barrier 1, determinants 2, frame 1, plan 2, files 2, jetstream 2, through 1, jetstream sink 1, partitions 1, transactions 1, savepoint 2, lineage 1, manifest 3, object sink 1, keyring 1, parquet rows 1",
}

func TestPartsBelongToFormat(t *testing.T) {
	parts := fmt.Sprintf("record %d, core %d, state %d, backtrack %d, ack %d, barrier %d, determinants %d, frame %d, plan %d, files %d, jetstream %d, through %d, jetstream sink %d, partitions %d, transactions %d, savepoint %d, lineage %d, manifest %d, object sink %d, keyring %d, parquet rows %d",
		Record, Core, State, Backtrack, Ack, Barrier, Determinants, Frame, Plan, FilesPosition, JetStreamPosition, ThroughPosition, JetStreamSink, Partitions, Transactions, Savepoint, Lineage, Manifest, ObjectSink, Keyring, ParquetRows)
	if parts != formats[Format] {
		t.Errorf("format %d has the parts\n\t%s\nand this code writes\n\t%s\nraise Format with a part, and add its row", Format, formats[Format], parts)
	}
}
