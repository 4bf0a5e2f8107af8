package protobuf

import "testing"

// The text of a schema is read or refused, and the indexes of a record name one of its messages or none.
func FuzzOutline(f *testing.F) {
	f.Add(`package a.b; message M { map<string, N> m = 1 [json_name = "}"]; oneof o { .a.b.M x = 2; } }`, []byte{0})
	f.Add(`message M { /* { */ enum E { A = -1; } repeated group G = 1 { optional E e = 2; } }`, []byte{4, 0, 0})
	f.Add("IgMKAU0=", []byte{2, 0})
	f.Fuzz(func(t *testing.T, text string, record []byte) {
		types := schema{}
		file, err := types.add(text)
		if err != nil {
			return
		}
		for _, o := range types {
			for _, field := range o.fields {
				types.lookUp(o, field.typ)
			}
		}
		if message, _, err := file.at(record); err == nil && message.enum {
			t.Fatalf("the indexes name the enum %s", message.full)
		}
	})
}
