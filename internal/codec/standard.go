package codec

import (
	"bytes"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// standard returns the coder of a type, given that of its methods. Those of some types of the standard library lose a part of
// the value. The coders for these read what the methods write, too.
func (d *deriver) standard(t reflect.Type, flat *coder) *coder {
	switch {
	case t == decimalType:
		return decimalOf(flat, d.key)
	case d.exact && t == reflect.TypeFor[net.IP]():
		return &coder{whole: true, write: writeIP, read: func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) { return readIP(src, p, flat) }}
	case d.exact && t == reflect.TypeFor[big.Float]():
		return &coder{write: exactFloat.write, read: either(func(src []byte) bool { return wire.IsBinary(src[0]) }, exactFloat, flat)}
	case d.key && t == reflect.TypeFor[big.Float]():
		return floatKey
	case d.exact && t == reflect.TypeFor[url.URL]():
		return urlOf(flat, d.derive(reflect.TypeFor[urlParts](), "URL"))
	}
	return flat
}

// writeIP appends an address as its text. One of 4 bytes has the head Str8, which no other text as short has. A value that is
// neither nil nor an address is binary.
func writeIP(dst []byte, p unsafe.Pointer) ([]byte, error) {
	ip := *(*net.IP)(p)
	addr, ok := netip.AddrFromSlice(ip)
	if !ok && ip != nil {
		return append(wire.AppendBin(dst, len(ip)), ip...), nil
	}
	var room [48]byte
	text := addr.Unmap().AppendTo(room[:0])
	if len(ip) == net.IPv4len {
		return append(append(dst, wire.Str8, byte(len(text))), text...), nil
	}
	return append(wire.AppendStr(dst, len(text)), text...), nil
}

func readIP(src []byte, p unsafe.Pointer, flat *coder) ([]byte, *tuple.FieldError) {
	ip := (*net.IP)(p)
	if len(src) > 0 && wire.IsBinary(src[0]) {
		b, _ := wire.Content(src)
		*ip = bytes.Clone(b)
		return after(src), nil
	}
	rest, err := flat.read(src, p)
	if err == nil && src[0] == wire.Str8 && src[1] < 32 && ip.To4() != nil {
		*ip = ip.To4()
	}
	return rest, err
}

// exactFloat keeps precision, rounding mode and accuracy, which the text of a big.Float lacks.
var exactFloat = calls{
	writer: "GobEncode of big.Float", want: "binary form of big.Float",
	write: func(p unsafe.Pointer) ([]byte, error) { return (*big.Float)(p).GobEncode() },
	read:  func(b []byte, p unsafe.Pointer) error { return (*big.Float)(p).GobDecode(b) },
}.coder()

// floatKey gives equal numbers the same bytes, whatever their precision.
var floatKey = calls{
	writer: "Append of big.Float", want: "text form of big.Float", text: true,
	write: func(p unsafe.Pointer) ([]byte, error) {
		if x := (*big.Float)(p); x.Sign() != 0 {
			return x.Append(nil, 'p', 0), nil
		}
		return []byte("0"), nil
	},
	read: func(b []byte, p unsafe.Pointer) error {
		x := (*big.Float)(p)
		_, _, err := x.SetPrec(4*uint(len(b))).Parse(string(b), 0)
		x.SetPrec(max(x.MinPrec(), 64))
		return err
	},
}.coder()

// urlParts are the fields of a url.URL.
type urlParts struct {
	Scheme, Opaque, Host, Path, RawPath, RawQuery, Fragment, RawFragment string
	OmitHost, ForceQuery                                                 bool
	User, Password                                                       string
	HasUser, HasPassword                                                 bool
}

func partsOf(u *url.URL) urlParts {
	password, has := u.User.Password()
	return urlParts{
		u.Scheme, u.Opaque, u.Host, u.Path, u.RawPath, u.RawQuery, u.Fragment, u.RawFragment, u.OmitHost, u.ForceQuery,
		u.User.Username(), password, u.User != nil, has,
	}
}

func (v *urlParts) url() url.URL {
	u := url.URL{
		Scheme: v.Scheme, Opaque: v.Opaque, Host: v.Host, Path: v.Path, RawPath: v.RawPath, RawQuery: v.RawQuery,
		Fragment: v.Fragment, RawFragment: v.RawFragment, OmitHost: v.OmitHost, ForceQuery: v.ForceQuery,
	}
	if v.HasPassword {
		u.User = url.UserPassword(v.User, v.Password)
	} else if v.HasUser {
		u.User = url.User(v.User)
	}
	return u
}

// urlOf returns the coder of a URL. It writes its text if parsing gives the same URL, and else its parts.
func urlOf(flat, parts *coder) *coder {
	byParts := &coder{read: func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
		var v urlParts
		rest, err := parts.read(src, unsafe.Pointer(&v))
		*(*url.URL)(p) = v.url()
		return rest, err
	}}
	return &coder{
		nests: parts.nests, read: either(isText, flat, byParts),
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			u := (*url.URL)(p)
			text := u.String()
			if parsed, err := url.Parse(text); err == nil && partsOf(parsed) == partsOf(u) {
				return append(wire.AppendBin(dst, len(text)), text...), nil
			}
			v := partsOf(u)
			return parts.write(dst, unsafe.Pointer(&v))
		},
	}
}
