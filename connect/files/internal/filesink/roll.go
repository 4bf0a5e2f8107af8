package filesink

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/connector/parts"
)

// rolls reports whether the snapshot that is being taken ends the open part.
//
// A part with RollEvery that a savepoint left open would end while the job stands still, so that the output would be
// ahead of the savepoint. A restore point counts on the staged file.
func (o *output) rolls(segments []stagedFile) bool {
	if o.ended || o.single {
		return o.ended
	}
	size := -o.state.Framing
	for _, seg := range segments {
		size += seg.Size
	}
	return o.roll.Ends(size, o.since(), o.Settling())
}

// since returns when the open part got its first line. One that was begun without RollEvery is overdue.
func (o *output) since() time.Time {
	since := parts.NotAhead(time.Unix(0, o.state.Since))
	o.state.Since = since.UnixNano()
	return since
}

// remind asks for the snapshot that ends the open part, since none is taken while no values come.
func (o *output) remind() {
	switch segments := o.segments(); {
	case o.outdated(segments):
		o.Remind(0)
	case len(segments) > 0 && o.roll.Every > 0:
		o.Remind(o.roll.Left(o.since()))
	}
}

// stale reports whether an open part was begun with another format or extension, or with or without folders. It
// then gets no further line, and is published as the program that began it would have.
func (o *output) stale(segments []stagedFile) bool {
	return len(segments) > 0 && !o.single && (segments[0].partForm != o.form || slices.ContainsFunc(segments, o.foreign))
}

// foreign reports whether a segment is known to be of another format.
func (o *output) foreign(seg stagedFile) bool { return seg.Spelling != 0 && seg.Spelling != o.spelling }

// meetHeader makes the segments of an open part foreign if that begins with another header than new parts
// do. A single file cannot end early, so it is refused then.
func (o *output) meetHeader(segments []stagedFile, header []byte) error {
	if bytes.Equal(header, o.header) {
		return nil
	}
	if o.single {
		return o.otherHeader(header)
	}
	for i := range segments {
		segments[i].Spelling = max(1, ^o.spelling)
	}
	return nil
}

// checkSingle refuses to complete a single file that was begun in another format. Again accepts lines of both.
func (o *output) checkSingle(segments []stagedFile, again bool) error {
	if !o.single || !o.strict() || !slices.ContainsFunc(segments, o.foreign) {
		return nil
	}
	if again {
		for i := range segments {
			segments[i].Spelling = 0
		}
		return nil
	}
	return bolt.Permanent(fmt.Errorf("sink %s: its file was begun in another format or with other fields, and would "+
		"get lines of both: let the earlier program finish, or accept that with --write-again %s after a drain",
		o.path, o.operator))
}

// outdated reports whether an open part is stale, or may be. Ending it does no harm.
func (o *output) outdated(segments []stagedFile) bool {
	return o.stale(segments) || !o.single && slices.ContainsFunc(segments, o.doubtful)
}

// doubtful reports whether other code has formatted a segment, or a release that noted no format.
func (o *output) doubtful(seg stagedFile) bool {
	return seg.Code != o.code || seg.Spelling == 0 && len(o.header) == 0
}

// codeOf returns a checksum of a user's function or format, which differs in each other executable; 0 for a format of ours.
func codeOf(f any) uint32 {
	name := fmt.Sprintf("%T", f)
	if of, ok := f.(interface{ EncodeFunc() any }); ok {
		return codeOf(of.EncodeFunc())
	} else if v := reflect.ValueOf(f); v.Kind() == reflect.Func {
		name = runtime.FuncForPC(v.Pointer()).Name()
	} else if v = reflect.Indirect(v); v.IsValid() && strings.HasPrefix(v.Type().PkgPath(), "github.com/askback/askback/format") {
		return 0
	}
	return fsys.SumOf([]byte(build.Program() + name))
}
