package codec

import (
	"io"
	"math/big"
	"reflect"
	"sync"
	"testing"
	"unsafe"
)

type cloneNode struct {
	parent   *cloneNode
	children []*cloneNode
	tags     map[string]any
	raw      []byte
	sum      *big.Int

	err    error
	typ    reflect.Type
	client *struct{ mu sync.Mutex }
	Table  map[int]int `askback:"-"`
}

// Data is copied through private fields, interfaces and cycles. Resources and tagged fields are shared.
func TestCloner(t *testing.T) {
	root := &cloneNode{
		tags: map[string]any{"list": []any{1}}, raw: []byte("a"), sum: big.NewInt(1),
		err: io.EOF, typ: reflect.TypeFor[int](), client: new(struct{ mu sync.Mutex }), Table: map[int]int{},
	}
	root.children = []*cloneNode{{parent: root}}
	own := root
	Cloner(reflect.TypeOf(own))(unsafe.Pointer(&own))
	root.client.mu.Lock()
	defer root.client.mu.Unlock()
	root.tags["list"].([]any)[0], root.raw[0], root.Table[1] = 2, 'b', 1
	root.sum.Add(root.sum, root.sum)
	if own.tags["list"].([]any)[0] != 1 || string(own.raw) != "a" || own.sum.Int64() != 1 {
		t.Errorf("the copy has changed: %+v", own)
	}
	if own == root || own.children[0].parent != own {
		t.Error("the cycle is not copied")
	}
	if own.err != io.EOF || own.typ != root.typ || own.client != root.client || len(own.Table) != 1 {
		t.Errorf("a resource is copied: %+v", own)
	}
}
