package source

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/askback/askback/internal/eventtime"
)

// A program of release 0.2 can begin from a savepoint, as in a rollback. With as many tasks it leaves each
// partition in its task, and else it goes by the groups. A partition that then is in another task than
// 0.2 would have given it is found anew, and read twice.

// for02 gives a table that is left the groups of release 0.2. If that would not help, it returns what must
// stand in front of the table.
func (t *table) for02(in Regrouper, task, tasks int) []byte {
	for _, p := range t.all {
		p.group = in.GroupIn02(p.at.Value)
	}
	if slices.ContainsFunc(t.all, func(p *partition) bool { return owner(cmp.Or(p.group, p.name), tasks) != task }) {
		return refusalBy02(tasks)
	}
	return nil
}

// refusalBy02 is a table that release 0.2 refuses. Its error quotes the position.
func refusalBy02(tasks int) []byte {
	const why = `"a later release has given the files to other tasks: let it go on with one task for this source, and then go back to this program"`
	t := table{all: []*partition{{name: "*", encoded: []byte(why)}}}
	t.clocks = eventtime.NewClocks()
	refusal, _ := t.appendPosition(nil, tasks) // it encodes nothing
	return refusal
}

// cutRefusal returns the table that a task has left, and the number of the tasks.
func cutRefusal(left []byte) (_ []byte, tasks int) {
	n, _ := binary.Uvarint(bytes.TrimPrefix(left, positionForm))
	return bytes.TrimPrefix(left, refusalBy02(int(n))), int(n)
}
