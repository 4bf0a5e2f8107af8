package fields

import "github.com/askback/askback/internal/stored"

// The result of Save has these parts. Numbers are varints, and a text follows its length.
//
//	shapes    their number; each a number of texts: the fields of a struct, or the name and the outline of a type
//	anchors   their number; each the id of an object, and the path at which the baseline has it
//	settings  their number; each three texts: the name of a field, and the path and the value of the setting that its
//	          values seem to be made from
//	patch     a text
//	objects   to the end; each the id of what a pointer or a map refers to, and a value. That of a map is a list of
//	          keys and values in turns
//
// A patch is a value, which replaces the old one, or begins with a tag of its own. The tags are stored:
// never change one.
const (
	tagZero byte = iota
	tagTrue
	tagInt     // a signed number
	tagUint    // a number
	tagFloat   // 8 bytes
	tagComplex // 16 bytes
	tagString  // a text
	tagBytes   // a text
	tagForm    // a text that package codec has written
	tagList    // an id or 0, a number, and so many values
	tagStruct  // a shape, a number, and so many values
	tagObject  // an id
	tagTyped   // the shape of a type, and a value: what an interface holds
	tagInside  // the shape of a block's type, its id, its length, and the shape of the steps to a place in it
	tagAnchor  // a path: the handle, the shared memory or the slice that the baseline has there
	tagSpare   // a number, and a slice that has room for so many more elements

	patchStruct  // a shape; for each changed field its index + 1, a length of 4 bytes, and a patch; 0
	patchTarget  // the patch of what a pointer refers to
	patchTyped   // the shape of a type, and the patch of what an interface holds
	patchEntries // for each changed entry of a map one of entry…, its key, and its value or patch; 0
	patchItems   // the old and the new length; for each changed element its index + 1 and a patch; 0; the new elements
	patchAll     // the old length, and the value of a list of leaves
	patchAppend  // a list of leaves that follow those of the baseline
)

const (
	entryPut byte = iota + 1
	entryPatch
	entryDelete
)

// skipValue reads past a value.
func skipValue(r *stored.Reader) {
	for left := uint64(1); left > 0 && !r.Bad; left-- {
		switch r.Byte() {
		case tagZero, tagTrue:
		case tagInt, tagUint, tagObject:
			r.Uvarint()
		case tagFloat:
			r.Bytes(8)
		case tagComplex:
			r.Bytes(16)
		case tagString, tagBytes, tagForm, tagAnchor:
			r.Text()
		case tagList, tagStruct:
			r.Uvarint()
			left += r.Uvarint()
		case tagTyped, tagSpare:
			r.Uvarint()
			left++
		case tagInside:
			for range 4 {
				r.Uvarint()
			}
		default:
			r.Fail()
		}
	}
}

// skipPatch reads past a patch.
func skipPatch(r *stored.Reader) {
	if len(r.B) == 0 || r.B[0] < patchStruct {
		skipValue(r)
		return
	}
	switch r.Byte() {
	case patchStruct:
		r.Uvarint()
		for r.Uvarint() > 0 {
			r.Bytes(r.LittleEndian(4))
		}
	case patchTyped, patchAll:
		r.Uvarint()
		skipPatch(r)
	case patchTarget, patchAppend:
		skipPatch(r)
	case patchEntries:
		for change := r.Byte(); change != 0; change = r.Byte() {
			skipValue(r)
			if change != entryDelete {
				skipPatch(r)
			}
		}
	case patchItems:
		was, now := r.Uvarint(), r.Uvarint()
		for r.Uvarint() > 0 {
			skipPatch(r)
		}
		for ; was < now && !r.Bad; was++ {
			skipValue(r)
		}
	default:
		r.Fail()
	}
}
