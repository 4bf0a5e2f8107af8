package read

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/task/guard"
)

// An Evidence is the evidence in a position of Read: the fields of fsys.File, and an extent.
type Evidence struct {
	Size   int64  `json:"size"`
	Mark   uint32 `json:"mark"`
	Sample int64  `json:"of"`
	fsys.Extent
}

// An Input is a task's part of a ReadSource. The name of a partition is the path of its file.
type Input struct {
	*Options
	Fence     func(path string) fsys.Fence
	KeepsTime bool // see fsys.Opened
	topology  string
	leave     func()   // see reads.enter
	lengths   sync.Map // by path: the estimated length of a text that is not that of its file
}

// List looks at the file system only once. After that the positions are the list.
func (in *Input) List(_ context.Context, known connect.Known[scan.End[Evidence]]) (connect.Listing[scan.End[Evidence]], error) {
	l := connect.Listing[scan.End[Evidence]]{Final: true, AtOnce: in.AtOnce}
	if !known.First {
		for name, at := range known.Positions {
			end := at.File.Size
			if length, ok := in.lengths.Load(name); ok {
				end = length.(int64)
			}
			l.Partitions = append(l.Partitions, connect.Partition[scan.End[Evidence]]{Name: name, End: end})
		}
		return l, nil
	}
	list, err := in.ListFiles(false)
	if err == nil && in.leave == nil && in.topology != "" {
		in.leave, err = fsys.Reads{Topology: in.topology, List: list, Of: &in.Selection}.Enter()
	}
	if err != nil {
		return l, fsys.Final(err)
	}
	for i, f := range list.Files {
		if in.IsTooOld(list.Times[i]) {
			continue
		}
		start := scan.End[Evidence]{File: &Evidence{Size: f.Size, Mark: f.Mark, Sample: list.Sample}}
		if f.Size > list.Sample { // see fsys.Opened.CheckTime
			start.File.Modified = list.Times[i]
		}
		l.Partitions = append(l.Partitions, connect.Partition[scan.End[Evidence]]{Name: f.Path, End: f.Size, Start: start, Group: NumberLast(f.Path)})
	}
	if len(l.Partitions) == 0 {
		return l, fsys.Final(fmt.Errorf("%w: all that %q name are older than Since", fsys.ErrNoFiles, in.Patterns))
	}
	return l, nil
}

// NumberLast moves the last number of a file's name to its end, so that numbered files are dealt out
// evenly. The group follows from the path alone: two tasks may have listed different files.
func NumberLast(path string) string {
	dir, name := filepath.Split(path)
	const digits = "0123456789"
	to := strings.LastIndexAny(strings.TrimSuffix(name, ".bz2"), digits) + 1
	stem := strings.TrimRight(name[:to], digits)
	return dir + stem + name[to:] + name[len(stem):to]
}

// Close implements io.Closer.
func (in *Input) Close() error {
	if in.leave != nil {
		in.leave()
	}
	return nil
}

var fileSpaces = sync.Pool{New: func() any { return new([scan.ReadBytes + fsys.MarkBuffer]byte) }}

// OpenFile opens a file, whose records and errors tell the name under which it was found.
func (in *Input) OpenFile(ctx context.Context, name, foundAs string, at scan.End[Evidence]) (*Reader, error) {
	f := fsys.File{Path: name, Size: at.File.Size, Mark: at.File.Mark}
	if in.Excludes(name) {
		return nil, io.EOF
	}
	if f.Size == 0 {
		return nil, cmp.Or(fsys.Final(f.CheckEmpty()), io.EOF)
	}
	s, err := fsys.NewScanner[Evidence](in.Records, name)
	if err != nil {
		return nil, fsys.Final(err)
	}
	s.TellsEnd = in.Records.IsLog()
	s.Call(foundAs)
	s.Bound(ctx)
	r := &Reader{Scanner: s, of: in, seen: at.File, space: fileSpaces.Get().(*[scan.ReadBytes + fsys.MarkBuffer]byte)}
	if r.file, err = f.Open(ctx, in.Fence(name), at.File.Sample, r.space[:]); err != nil {
		return nil, fsys.Final(err)
	}
	r.file.KeepsTime = in.KeepsTime
	if err := r.seek(ctx, at); err != nil {
		err = r.blame(err)
		r.Close()
		return nil, err
	}
	return r, nil
}

// Gone is that of source.Capabilities. Any other fault of a file shows when it is read.
func (in *Input) Gone(ctx context.Context, known source.Known) (map[string]source.Loss, error) {
	all := map[string]source.Loss{}
	for name, p := range known.Positions {
		if known.Ended[name] {
			continue
		}
		at := *p.Value.(*scan.End[Evidence])
		if r, err := in.OpenFile(ctx, name, name, at); errors.Is(err, fsys.ErrChanged) {
			all[name] = fsys.LostFile(name, int64(at.Line))
		} else if err == nil {
			_ = guard.Close(r) // it has only read
		}
	}
	return all, ctx.Err()
}
