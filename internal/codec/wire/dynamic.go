package wire

import "encoding/binary"

// ExtDynamic is the extension type of what an interface holds. Such a value begins with Ext32, and has a
// byte for its Go type, which package codec defines, and then one value.
const ExtDynamic = 0x02

// DynamicNumber is that byte for a json.Number, whose value is its text.
const DynamicNumber = 1

// MaxDynamic is how deep arrays and maps may nest in such a value. They do not count for the value around it.
const MaxDynamic = 1000

const dynamicHead = 7

// BeginDynamic appends the head of such a value.
func BeginDynamic(dst []byte, goType byte) []byte {
	return append(dst, Ext32, 0, 0, 0, 0, ExtDynamic, goType)
}

// EndDynamic completes the head of v, when its value has been appended.
func EndDynamic(v []byte) { binary.BigEndian.PutUint32(v[1:], uint32(len(v)-dynamicHead+1)) }

// Dynamic returns the parts of such a value that v begins with, and checks them as Skip does; ok is
// false for another value.
func Dynamic(v []byte) (goType byte, value []byte, ok bool) {
	if v[0] != Ext32 || v[5] != ExtDynamic {
		return 0, nil, false
	}
	v = v[:dynamicHead-1+int(binary.BigEndian.Uint32(v[1:]))]
	if end, err := Skip(v, dynamicHead, MaxDynamic); err != nil || end != len(v) || v[dynamicHead] == Ext32 {
		return 0, nil, false
	}
	return v[dynamicHead-1], v[dynamicHead:], true
}
