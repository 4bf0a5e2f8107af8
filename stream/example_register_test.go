package stream_test

import (
	"regexp"

	"github.com/askback/askback/stream"
)

// The methods of a regular expression forget that it is a POSIX one. A program registers a codec in init.
func ExampleRegisterCodec() {
	stream.RegisterCodec(
		func(r *regexp.Regexp) ([]byte, error) { return []byte(r.String()), nil },
		func(b []byte) (*regexp.Regexp, error) { return regexp.CompilePOSIX(string(b)) })
}
