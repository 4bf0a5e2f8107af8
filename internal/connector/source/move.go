package source

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"reflect"

	"github.com/askback/askback/internal/stored"
)

// Move returns a result of Leave, which Inspect accepts, with another position for one of its
// partitions. To is given the kind of the connector.
func Move(left []byte, partition string, to func(kind string) (json.RawMessage, error)) ([]byte, error) {
	kind, rest, _ := stored.CutText(left)
	tasks, _ := binary.Uvarint(bytes.TrimPrefix(rest, positionForm))
	t := table{positions: reflect.TypeFor[anyPosition]()}
	at, err := to(string(kind))
	if err = errors.Join(err, t.decode(rest, int(tasks))); err != nil {
		return nil, err
	}
	if string(kind) == "kafka" { // its tools take -1 and -2 for the ends of a log, and null would read as 0
		var given struct{ Offset *int64 }
		if json.Unmarshal(at, &given) != nil || given.Offset == nil || *given.Offset < 0 {
			return nil, errors.New("offset: want 0 or more; to begin where the program declares, clear the source's state")
		}
	}
	p := t.byName[partition]
	if p == nil || p.ended {
		return nil, errors.New("the partition has ended: clear the source's state to read it again")
	}
	p.at.Value.(*anyPosition).RawMessage = at
	return t.appendPosition(stored.AppendText(nil, kind), int(tasks))
}
