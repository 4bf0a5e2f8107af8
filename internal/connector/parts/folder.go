// Package parts has what the sinks of files and of objects share: the folder of a value, the bytes that a
// file holds for it, the spool in which records of many folders wait, and the rule by which a part ends.
package parts

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// A Level is one option for folders.
type Level struct {
	option string
	form   string // of its folders, such as "country=" or a layout
	values reflect.Type
	isNil  bool // the user's function
	err    error
	begin  any // a func() Folder[V]; each task calls it
}

// ByTime is the option FolderByTime.
func ByTime[V any](layout string, zone *time.Location, at func(V) time.Time) Level {
	err := checkLayout(layout, zone)
	return Level{"FolderByTime", layout, reflect.TypeFor[V](), at == nil, err, func() Folder[V] {
		names := newTimeFolders(layout, zone)
		return func(dst []byte, v V) ([]byte, error) { return names.append(dst, at(v)) }
	}}
}

// ByText is the option FolderBy.
func ByText[V any](key string, text func(V) string) Level {
	var err error
	if !validFolderKey.MatchString(key) {
		err = fmt.Errorf("the key is %q: give a letter, followed by letters, digits or underscores", key)
	}
	return Level{"FolderBy", key + "=", reflect.TypeFor[V](), text == nil, err, func() Folder[V] {
		return func(dst []byte, v V) ([]byte, error) { return appendTextFolder(dst, key, text(v)) }
	}}
}

// A Folder appends folders of a value, with a slash behind each. It belongs to one goroutine.
type Folder[V any] = func(dst []byte, v V) ([]byte, error)

// FoldersOf checks the levels of the sink with a path.
func FoldersOf[V any](levels []Level, path string) (all []Folder[V], err error) {
	for _, l := range levels {
		begin, fits := l.begin.(func() Folder[V])
		switch {
		case !fits:
			return nil, fmt.Errorf("%s was given a function of %v, and the values of this sink are of type %v: give it a function of that", l.option, l.values, reflect.TypeFor[V]())
		case l.isNil:
			return nil, fmt.Errorf("sink %s: %s: its function is nil: give one", path, l.option)
		case l.err != nil:
			return nil, fmt.Errorf("sink %s: %s: %w", path, l.option, l.err)
		}
		all = append(all, begin())
	}
	return all, nil
}

var validFolderKey = regexp.MustCompile(`^[A-Za-z]\w*$`)

// ValidExtension matches what may end the name of a file.
var ValidExtension = regexp.MustCompile(`^(\.[\w-]+)*$`)

// Hidden reports whether query engines pass over a name.
func Hidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

func checkLayout(layout string, zone *time.Location) error {
	if zone == nil || zone == time.Local {
		return errors.New("the zone is nil or time.Local, which differs between machines: give time.UTC, or one of time.LoadLocation")
	}
	one, other := time.Date(2001, 2, 3, 4, 5, 6, 0, zone).Format(layout), time.Date(2012, 11, 20, 19, 18, 17, 0, zone).Format(layout)
	bad := func(name string) bool { return name == "" || Hidden(name) || len(name) > maxFolderName }
	if one == other || !filepath.IsLocal(one) || slices.ContainsFunc(strings.Split(one, "/"), bad) {
		return fmt.Errorf(`the layout is %q: give one of package time, such as "dt=2006-01-02/hour=15", `+
			"in which no folder's name is empty or begins with a dot or an underscore", layout)
	}
	return nil
}

// timeFolders remembers the names of recent periods, since formatting takes longer than most encoders.
type timeFolders struct {
	layout string
	zone   *time.Location
	period int64 // in seconds: the layout shows nothing finer; 0 if it shows seconds, or the zone's name
	recent [512]struct {
		number int64
		offset int
		name   []byte
	}
}

func newTimeFolders(layout string, zone *time.Location) *timeFolders {
	f, midnight := &timeFolders{layout: layout, zone: zone}, time.Date(2001, 2, 3, 0, 0, 0, 0, time.UTC)
	for _, period := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		if midnight.Format(layout) == midnight.Add(period-1).Format(layout) && !strings.Contains(layout, "MST") {
			f.period = int64(period.Seconds())
		}
	}
	return f
}

func (f *timeFolders) append(dst []byte, t time.Time) (_ []byte, err error) {
	_, offset := t.In(f.zone).Zone()
	local := t.Unix() + int64(offset)
	if f.period == 0 || local < 0 {
		return appendTimeFolder(dst, t, f.layout, f.zone)
	}
	number := local / f.period
	e := &f.recent[number%int64(len(f.recent))]
	if e.number != number || e.offset != offset || len(e.name) == 0 {
		e.number, e.offset = number, offset
		e.name, err = appendTimeFolder(e.name[:0], t, f.layout, f.zone)
	}
	return append(dst, e.name...), err
}

func appendTimeFolder(dst []byte, t time.Time, layout string, zone *time.Location) ([]byte, error) {
	if t = t.In(zone); t.IsZero() || t.Year() < 1 || t.Year() > 9999 {
		return dst, fmt.Errorf("the time for its folder is %v: give the value a time that is not zero, with a year of at most four digits", t.UTC())
	}
	return append(t.AppendFormat(dst, layout), '/'), nil
}

// noText stands for an empty text in the name of a folder. Query engines read it as NULL.
const noText = "__HIVE_DEFAULT_PARTITION__"

// maxFolderName is the longest name of a folder on common file systems, in bytes.
const maxFolderName = 255

func appendTextFolder(dst []byte, key, text string) ([]byte, error) {
	const special, hex = "\"#%'*/:<=>?[\\]^{|\x7f", "0123456789ABCDEF"
	start, binary := len(dst), !utf8.ValidString(text)
	dst = append(append(dst, key...), '=')
	for _, c := range []byte(cmp.Or(text, noText)) {
		if c < ' ' || strings.IndexByte(special, c) >= 0 || binary && c >= utf8.RuneSelf {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		} else {
			dst = append(dst, c)
		}
	}
	if len(dst)-start > maxFolderName {
		return dst, fmt.Errorf("the name of its folder for %s has %d bytes, and the limit is %d: shorten the text", key, len(dst)-start, maxFolderName)
	}
	return append(dst, '/'), nil
}
