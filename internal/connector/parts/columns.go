package parts

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
)

// A columnPacker is a Packer that can leave out the columns that the folders of a file have: that of Parquet.
type columnPacker interface {
	// PackWithout is Pack without the columns of some names, each of which has one text, or "" for NULL. It stops
	// at a column that it must keep, and returns its name. What it has written by then is of no use.
	PackWithout(file io.Writer, staged io.Reader, columns map[string]string) (keep string, err error)
}

// PackIn writes the file of a folder such as country=DE/ without its column country, since pandas and pyarrow refuse
// a table that has a column in both places, and other readers take the folder's value. It fails for a column that the
// folder cannot stand for, if one of the levels still makes such folders. Otherwise it keeps that column, so records
// that were staged under earlier levels are published. The file must be empty, and each call of staged must read from
// the beginning.
func PackIn(p format.Packer, folder string, file *os.File, staged func() io.Reader, levels []Level) error {
	byColumn, is := p.(columnPacker)
	if !is {
		return p.Pack(file, staged())
	}
	columns := columnsOf(folder)
	for {
		keep, err := byColumn.PackWithout(file, staged(), columns)
		if err != nil || keep == "" {
			return err
		}
		for _, l := range levels {
			if _, has := columnsOf(l.form)[keep]; has {
				return bolt.Permanent(fmt.Errorf("the Parquet column %q has other values than the folders of that "+
					"name, or is the only column, so query engines would misread the files: give the folders of %s "+
					"another name", keep, l.option))
			}
		}
		delete(columns, keep)
		if err := file.Truncate(0); err != nil {
			return err
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
}

// columnsOf returns the text of each key=text in a path.
func columnsOf(folder string) map[string]string {
	columns := map[string]string{}
	for name := range strings.SplitSeq(folder, "/") {
		key, escaped, is := strings.Cut(name, "=")
		text, err := url.PathUnescape(escaped)
		if text == noText {
			text = ""
		}
		if is && err == nil {
			columns[key] = text
		}
	}
	return columns
}
