package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/read"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/task/guard"
)

// An End is a position of Watch: that of Read. Behind the last record its Sample is 0.
type End = scan.End[read.Evidence]

// IsFinished reports whether a position is behind the last record.
func IsFinished(at End) bool { return at.File.Sample == 0 }

const (
	deliverySample = 16 << 10
	deliveryName   = "%x.%x.%x.%x)" // behind the path and " ("
)

// A delivery is a file as it was found in a folder. The name of its partition holds what does not follow
// from the content.
type delivery struct {
	name, path     string
	inode, root    uint64 // numbers alone: each host numbers the devices in its own way
	born, modified int64
	at             End
	dead           bool // its rest has become a dead letter
}

func (v *folderView) delivery(s *Sighting) delivery {
	name := s.Path + " (" + fmt.Sprintf(deliveryName, s.Inode.Number, v.rootID, s.Born, s.Modified)
	return DeliveryOf(name, End{File: &read.Evidence{Size: s.Bytes, Mark: s.mark, Sample: deliverySample}})
}

// DeliveryOf returns the delivery of a partition.
func DeliveryOf(name string, at End) delivery {
	i := max(0, strings.LastIndex(name, " ("))
	d := delivery{name: name, path: name[:i], at: at}
	_, _ = fmt.Sscanf(name[i:], " ("+deliveryName, &d.inode, &d.root, &d.born, &d.modified) // the Kind keeps other names out
	return d
}

// PartitionLabel returns what the runtime's messages call a delivery.
func (*Folder) PartitionLabel(name string) string {
	return "file " + DeliveryOf(name, End{}).path
}

// isFile reports whether s is the very file that was delivered. Without a time of birth, its inode may be in use again.
func (d delivery) isFile(s *Sighting) bool {
	return d.inode != 0 && s.Inode.Number == d.inode && s.Born == d.born && (d.born != 0 || s.Path == d.path || d.isAlike(s))
}

func (d delivery) isAlike(s *Sighting) bool {
	return s.Bytes == d.at.File.Size && s.Modified == d.modified
}

// candidates returns the names of the file, or else what may be a copy: the folder may have moved to
// another disk, and some file systems number their inodes anew. A later birth in the same folder is a new delivery.
func (v *folderView) candidates(d delivery) (all []*Sighting) {
	if d.inode != 0 { // else all files may have it
		all = slices.DeleteFunc(slices.Clone(v.byInode[d.inode]), func(s *Sighting) bool { return !d.isFile(s) })
	}
	if s := v.byPath[d.path]; len(all) == 0 && s != nil && d.isAlike(s) && (v.rootID != d.root || s.Born == d.born) {
		all = append(all, s)
	}
	return all
}

type likeness int

const (
	isChanging likeness = iota
	asDelivered
	hasGrown
	isOverwritten
)

// compare tells what has become of a delivery in a candidate.
func (d delivery) compare(s *Sighting) (likeness, error) {
	was := d.at.File
	switch {
	case s.holds == d.name || d.isFile(s) && d.isAlike(s):
		s.holds = d.name
		return asDelivered, nil
	case s.Bytes < was.Size:
		return isOverwritten, nil
	}
	mark, sum, err := s.sums(was.Size, was.Read)
	switch {
	case err != nil || mark == 0:
		return isChanging, err
	case mark != was.Mark || sum != was.Sum:
		return isOverwritten, nil
	case s.Bytes > was.Size:
		return hasGrown, nil
	}
	s.holds = d.name
	return asDelivered, nil
}

// sums returns the mark of the first size bytes, and the checksum of the first read. The mark is 0 if the file is
// gone, shorter or outside the folder.
func (s *Sighting) sums(size, read int64) (mark, sum uint32, err error) {
	file, err := s.fence.Open(s.Path)
	if errors.Is(err, fsys.ErrOutside) {
		s.outside = true
		return 0, 0, nil
	}
	if err == nil {
		defer file.Close()
		buf := make([]byte, min(size, fsys.MarkBuffer))
		if sum, err = fsys.Checksum(0, file, 0, read, buf); err == nil {
			mark, err = fsys.MarkOf(file, size, deliverySample, buf)
		}
	}
	if err != nil && err != io.EOF && !fsys.Absent(err) {
		return 0, 0, fmt.Errorf("look at a file that Exclude does not leave out: %w", err)
	}
	return mark, sum, nil
}

// Open implements connect.Input.
func (f *Folder) Open(ctx context.Context, name string, at End) (connect.Reader[source.InPlace, End], error) {
	d := DeliveryOf(name, at)
	r, err := f.OpenDelivery(ctx, d)
	if err != nil {
		return nil, f.lost(ctx, d, err)
	}
	return r, nil
}

// OpenDelivery opens the file that has a delivery now.
func (f *Folder) OpenDelivery(ctx context.Context, d delivery) (*deliveryReader, error) {
	if IsFinished(d.at) || f.Excludes(d.path) {
		return nil, io.EOF
	}
	var r *read.Reader
	err := fsys.ErrChanged
	for try := 0; try < 2 && errors.Is(err, fsys.ErrChanged); try++ { // it may have been renamed this moment
		path, errFind := f.locate(d)
		if errFind != nil {
			return nil, fsys.Final(fsys.Outage(errFind))
		}
		r, err = f.reads.OpenFile(ctx, path, d.path, d.at)
	}
	if errors.Is(err, fsys.ErrOutside) {
		return nil, d.outsideError()
	}
	if err != nil {
		return nil, err
	}
	return &deliveryReader{r, f, d}, nil
}

// locate returns the present name of a delivery. It returns io.EOF for one that has grown
// before it was begun: a listing finds that anew.
func (f *Folder) locate(d delivery) (path string, err error) {
	if stat, err := fsys.StatFile(d.path); err == nil && d.isFile(&Sighting{Stat: stat, Path: d.path}) && d.isAlike(&Sighting{Stat: stat}) {
		return d.path, nil
	}
	v, err := f.lookAtAll()
	if err != nil {
		return "", err
	}
	for _, s := range v.candidates(d) {
		switch how, err := d.compare(s); {
		case err != nil:
			return "", err
		case how == hasGrown && d.at.File.Read == 0:
			return "", io.EOF
		case how == asDelivered || how == hasGrown:
			return s.Path, nil
		}
	}
	if v.rootID != d.root && v.byPath[d.path] == nil {
		return "", bolt.Outage(fmt.Errorf("%s is missing, and %s is another directory than the one that had it: mount that, or leave the file out with Exclude", d.path, v.root))
	}
	return "", fsys.ErrChanged
}

// lost gives an error of a file that is gone or replaced the remedies of Watch.
func (f *Folder) lost(ctx context.Context, d delivery, err error) error {
	if errors.Is(err, fsys.ErrContent) {
		return fmt.Errorf("%w; to keep the state, you can also move it out of the folder, and resume with SkipLost", err)
	} else if !errors.Is(err, fsys.ErrChanged) {
		return err
	}
	err = fmt.Errorf("%w: %s was removed or overwritten before its records behind line %d were read (a file in its place is a new one, and is read whole)", fsys.ErrChanged, d.path, d.at.Line)
	const remedy = "move it back, or go on without these records with SkipLost" + fsys.IfReplayed
	if fatal := f.lose(ctx, err, remedy); fatal != nil {
		return &source.Unreadable{Name: d.path, Cause: err, Err: fatal}
	}
	return io.EOF
}

// Gone is that of source.Capabilities.
func (f *Folder) Gone(ctx context.Context, known source.Known) (map[string]source.Loss, error) {
	all := map[string]source.Loss{}
	for name, p := range known.Positions {
		if known.Ended[name] {
			continue
		}
		d := DeliveryOf(name, *p.Value.(*End))
		if r, err := f.OpenDelivery(ctx, d); errors.Is(err, fsys.ErrChanged) {
			all[name] = fsys.LostFile(d.path, d.at.Line)
		} else if err == nil {
			_ = guard.Close(r) // it has only read
		}
	}
	return all, ctx.Err()
}

// Untraced is that of source.Capabilities.
func (*Folder) Untraced() string {
	return "the records of any file that appeared after the restore point and was taken out of the folder since, also by Delete or MoveTo"
}

// A deliveryReader reads a file as Read does, and marks its end in the position.
type deliveryReader struct {
	*read.Reader
	of *Folder
	delivery
}

func (r *deliveryReader) Read(ctx context.Context, into *connect.Batch[source.InPlace, End]) error {
	err := r.Reader.Read(ctx, into)
	if r.at.Line = r.Line; err == io.EOF {
		file := *r.Evidence()
		file.Sample = 0
		into.Skip(End{Offset: r.Offset(), Line: r.Line, File: &file})
	}
	return r.of.lost(ctx, r.delivery, err)
}
