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
	p := t.byName[partition]
	if p == nil || p.ended {
		return nil, errors.New("the partition has ended: clear the source's state to read it again")
	}
	p.at.Value.(*anyPosition).RawMessage = at
	return t.appendPosition(stored.AppendText(nil, kind), int(tasks))
}
