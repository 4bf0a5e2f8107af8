package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
)

// An Input is one incarnation of a task of a FollowSource.
type Input struct {
	*Options
	task   bolt.Task
	binary bool
	news   chan struct{} // for its listing

	scattered bool // the tasks have their files from release 0.2, by their first records

	joined  sync.Once
	Tracker *tracker
	shares  bool // that with the other tasks

	// Under the tracker's mu.
	generations map[string]*generation
	known       bool // these are all that the task has

	// Under its surveying.
	ends  map[string]int64 // see Rests
	first bool             // see connect.Known
	taken *verdict         // by its last listing
}

// NewInput returns the input of a task. Binary tells that the format is so.
func NewInput(o *Options, task bolt.Task, binary bool) *Input {
	return &Input{Options: o, task: task, binary: binary, news: make(chan struct{}, 1), generations: map[string]*generation{}}
}

// inherits reports whether a generation goes to the task of the one before.
func (in *Input) inherits() bool {
	return !rules.Rules(in.task.Rules).FollowsFilesApart() && !(in.scattered && in.isolated())
}

// isolated reports whether there are other tasks, with which this one cannot share a tracker.
func (in *Input) isolated() bool { return in.task.Parallel > 1 && in.task.Strategy.InCluster }

// SoleGroup is that of all partitions if one task reads them.
const SoleGroup = "all"

// sole reports whether one of several tasks reads all files.
func (in *Input) sole() bool { return in.inherits() && in.isolated() }

// group returns that of a generation's partitions.
func (in *Input) group(file *Evidence) string {
	switch {
	case in.sole():
		return SoleGroup
	case in.inherits():
		return file.series()
	}
	return file.Group
}

// Regroup is that of source.Capabilities.
func (in *Input) Regroup(at any) string { return in.group(at.(*End).File) }

// join returns the tracker. The first call puts the input in the place of the task's last incarnation.
func (in *Input) join(ctx context.Context) *tracker {
	in.joined.Do(func() {
		run, tasks, index := localrun.Of(ctx), 1, 0
		if in.shares = in.task.Parallel > 1 && in.inherits() && !in.isolated() && run != nil && !run.Replay && ctx.Err() == nil; in.shares {
			tasks, index = in.task.Parallel, in.task.Alias.Index
		}
		begin := func() localrun.Service {
			t := &tracker{Options: in.Options, task: in.task, binary: in.binary, inputs: make([]*Input, tasks), said: map[string]bool{}}
			t.apart, t.news = in.task.Parallel > tasks && !in.sole(), t.wakeListings
			t.last = &survey{of: in.Selection, apart: t.apart, groupOf: func(head []byte) (string, bool) { return t.GroupOf(head, t.binary) }}
			t.last.of.FollowLinks = in.FollowLinks || !t.strict()
			return t
		}
		if in.shares {
			in.Tracker = run.Service(fmt.Sprintf("follow %q %q %q", in.task.Topology, in.task.Alias.Operator, in.Patterns), begin).(*tracker)
		} else {
			in.Tracker = begin().(*tracker)
		}
		in.Tracker.mu.Lock()
		defer in.Tracker.mu.Unlock()
		in.Tracker.inputs[index] = in
	})
	return in.Tracker
}

func (t *tracker) wakeListings() { t.wakeOthers(nil) }

func (t *tracker) wakeOthers(than *Input) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, in := range t.inputs {
		if in != nil && in != than {
			routine.Wake(in.news)
		}
	}
}

// Wait implements connect.Waiter.
func (in *Input) Wait(ctx context.Context) error {
	routine.Await(ctx, in.news)
	return ctx.Err()
}

// Close implements io.Closer.
func (in *Input) Close() error {
	if t := in.join(context.Background()); !in.shares {
		t.Close()
	}
	return nil
}

// Generation returns that of a partition; nil if a later partition continues it.
func (in *Input) Generation(name string, at End, ended bool) *generation {
	key, part := SplitPartition(name)
	in.Tracker.mu.Lock()
	g := in.generations[key]
	if g == nil {
		g = &generation{key: key, of: in, part: -1}
		in.generations[key] = g
	}
	in.Tracker.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if part < g.part {
		return nil
	}
	if part > g.part || ended {
		g.part, g.file, g.offset, g.ended, g.held = part, at.File, at.Offset, ended, false
	}
	return g
}

// Learn is that of source.Capabilities. With it no generation claims another's file.
func (in *Input) Learn(ctx context.Context, known source.Known) {
	in.scattered = !known.Grouped
	in.join(ctx)
	for name, p := range known.Positions {
		in.Generation(name, *p.Value.(*End), known.Ended[name])
	}
}

// learn brings the generations up to date with the task's partitions. It returns a task whose
// generations are not known yet, or -1. The caller holds surveying.
func (in *Input) learn(known connect.Known[End]) (absent int) {
	t, kept := in.Tracker, make(map[string]*generation, len(known.Positions))
	for name, at := range known.Positions {
		if g := in.Generation(name, at, known.Ended[name]); g != nil {
			kept[g.key] = g
		}
	}
	stale := func(c *claim) bool { return c.of.of == in && (kept[c.of.key] == nil || c.ended != known.Ended[c.name]) }
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.verdict; v != nil && (!in.known || v == in.taken || slices.ContainsFunc(v.claims, stale)) {
		t.verdict = nil
	}
	in.generations, in.known, in.first = kept, true, known.First
	return slices.IndexFunc(t.inputs, func(other *Input) bool { return other == nil || !other.known })
}

// List implements connect.Input. It takes the task's part of a verdict, and has one made unless
// another task just has.
func (in *Input) List(ctx context.Context, known connect.Known[End]) (l connect.Listing[End], err error) {
	t := in.join(ctx)
	if path := source.NotesOf(ctx).Lost; path != "" {
		if err := t.loseOrphan(ctx, path, path); err != nil {
			return l, err
		}
	}
	if in.sole() && !known.Mine(SoleGroup) {
		return l, nil
	} else if in.sole() {
		t.report(ctx, "", SaySole, in.task.Parallel)
	}
	t.surveying.Lock()
	defer t.surveying.Unlock()
	for absent := in.learn(known); absent >= 0 || ctx.Err() != nil; absent = in.learn(known) {
		if ctx.Err() != nil || reading.TaskOf(ctx).Waker() == nil {
			return l, bolt.Outage(fmt.Errorf("task %d of the source has not begun, and may have some of the files", absent))
		}
		t.surveying.Unlock()
		routine.Await(ctx, in.news)
		t.surveying.Lock()
	}
	t.checkEnded()
	if t.verdict == nil || len(t.orphaned) > 0 {
		err = t.survey(ctx, known.Mine)
		t.wakeOthers(in)
	}
	if err == nil {
		err = t.checkOrphaned(ctx)
	}
	if err == nil && known.First && !t.verdict.all { // what is left out now would be read from its beginning
		in.taken, err = t.verdict, bolt.Outage(errors.New("the files keep being renamed while they are listed"))
	}
	if err != nil {
		if time.Since(t.wokeAt) > calmFor { // no survey tells them of news
			t.wokeAt = time.Now()
			for _, g := range t.all() {
				g.wake()
			}
		}
		return l, fsys.Final(err)
	}
	in.taken = t.verdict
	l.Partitions = in.listKnown(known)
	fresh, err := in.listFresh(ctx, known)
	l.Partitions, t.last.byLog = append(l.Partitions, fresh...), nil
	return l, err
}

// old reports whether no record of a file is to be read, if it is there at the first listing.
func (o *Options) old(f *LogFile) bool { return o.FromEnd || f.role == roleSibling }

// survey makes a verdict.
func (t *tracker) survey(ctx context.Context, mine func(group string) bool) error {
	if !t.apart {
		mine = func(string) bool { return true }
	}
	t.mu.Lock()
	first := !slices.ContainsFunc(t.inputs, func(in *Input) bool { return !in.first })
	t.mu.Unlock()
	began := time.Now()
	if t.begin(); first {
		t.last.began = began.UnixNano()
	}
	v, err := t.judge(ctx, func(s *survey) []*LogFile {
		return s.fresh(ctx, t.Grace, mine, func(f *LogFile) bool { return first && t.old(f) })
	})
	if err == nil {
		err = cmp.Or(t.last.unreadable(""), t.refuseOutput(v.fresh))
	}
	t.mu.Lock()
	if err == nil && slices.ContainsFunc(t.inputs, func(in *Input) bool { return !in.known }) {
		err = bolt.Outage(errors.New("a task of the source was restarted while the files were listed"))
	}
	t.mu.Unlock()
	if err != nil {
		return err
	}
	t.verdict, t.CalmUntil = &v, time.Time{}
	calm := t.reportUnread(ctx, mine, max(calmFor, calmShare*time.Since(began)))
	if !t.Poll && t.watch(t.last, v.claims) && v.all && len(v.fresh) == 0 {
		t.CalmUntil = time.Now().Add(calm)
	}
	return nil
}

// Rests is that of source.Capabilities.
func (in *Input) Rests() (ends map[string]int64, ok bool) {
	t := in.Tracker
	if in.taken == nil { // only the caller sets it
		return nil, false
	}
	t.surveying.Lock()
	defer t.surveying.Unlock()
	t.checkEnded()
	if len(t.orphaned) > 0 { // a listing reports them
		return nil, false
	}
	if in.taken != t.verdict || !time.Now().Before(t.CalmUntil) || t.displaced() {
		return nil, false
	}
	for _, g := range t.grown() {
		_, h, _ := g.state()
		if h.LogFile == nil {
			return nil, false
		}
		st, err := fsys.StatFile(h.real)
		if err != nil || st.Inode != h.Inode || st.Bytes < h.length {
			t.relist()
		}
		if g.of.ends == nil {
			g.of.ends = map[string]int64{}
		}
		g.of.ends[g.name()] = st.Bytes
	}
	ends, in.ends = in.ends, nil
	return ends, !t.stirred.Load()
}

// refuseOutput refuses new files that a sink of the topology has written.
func (t *tracker) refuseOutput(fresh []*LogFile) error {
	if t.task.Topology == "" || len(fresh) == 0 {
		return nil
	}
	list := new(fsys.Listing)
	for _, f := range fresh {
		list.Files = append(list.Files, fsys.File{Path: f.path})
	}
	leave, err := fsys.Reads{Topology: t.task.Topology, List: list, Of: &t.Selection}.Enter()
	if t.leave == nil { // a sink may open after the first listing
		t.leave = leave
	} else if err == nil {
		leave()
	}
	return err
}

// listKnown returns the known generations, but for those that have long been gone. Of one that has
// grown after its end, or has yielded, it returns the next partition.
func (in *Input) listKnown(known connect.Known[End]) (listed []connect.Partition[End]) {
	t, v := in.Tracker, in.taken
	gone, inUse := 0, sync.OnceValue(t.last.dirsInUse)
	in.ends = nil
	for _, c := range v.claims {
		g := c.of
		if g.of != in {
			continue
		}
		g.mu.Lock()
		h, missing, part, done := g.home, g.missing, g.part, max(g.offset, c.file.Skip)
		g.mu.Unlock()
		p := connect.Partition[End]{Name: c.name, End: h.length}
		switch {
		case !c.ended || !v.sure(string(c.file.Log)):
		case !missing.IsZero():
			// A mount point without its file system is an empty directory, so other files must show
			// that this one was deleted.
			if gone++; time.Since(missing) > t.RememberFor && inUse()[filepath.Dir(string(c.file.Base))] ||
				gone > t.RememberMax && inUse()[t.rootFor(c.file)] {
				continue
			}
		case (h.length > done || h.yields == c.name) && !t.leavesOut(g, c.file):
			file := *c.file
			file.After = ""
			p.Name, p.Group, p.Start = fmt.Sprint(g.key, "+", part+1), file.Group, known.Positions[c.name]
			if p.Start.File = &file; !t.apart && in.inherits() {
				p.Group = in.group(&file)
			}
			c.name, c.ended = p.Name, false // a new generation waits for it
			in.Generation(p.Name, p.Start, false)
			t.relist()
		}
		listed = append(listed, p)
	}
	return listed
}

// seriesOf returns the same for all logs whose generations are read one after another.
func (t *tracker) seriesOf(log string) string {
	if t.OldestFirst {
		return ""
	}
	return log
}

// listFresh returns the task's new generations: the oldest first, and each behind the one before.
func (in *Input) listFresh(ctx context.Context, known connect.Known[End]) (listed []connect.Partition[End], err error) {
	t, v := in.Tracker, in.taken
	if len(v.fresh) == 0 {
		return nil, nil
	}
	newest, ofLog := latest(v.claims, t.seriesOf), latest(v.claims, func(log string) string { return log })
	fresh, sequences := t.inOrder(v, ofLog)
	awaited := awaited(v.claims)
	unended := slices.DeleteFunc(slices.Clone(v.claims), func(c *claim) bool { return c.of.of != in || c.ended || awaited[c.name] || c.live() })
	last, alike := latest(unended, t.seriesOf), lookalikes(v.claims)
	kin := in.families(v)
	for _, f := range kin.ready(v, fresh) {
		file := &Evidence{
			Fingerprint: f.Fingerprint, Inode: f.Inode.Number, Born: f.Born, Most: f.most, Modified: f.Modified,
			Log: anyText(f.log), Base: anyText(f.base), Group: f.group, Partial: f.partial && f.packed,
		}
		series, before := t.seriesOf(f.log), ofLog[f.log]
		if p := newest[series]; p == nil || !p.live() || f.role == roleLive {
			newest[series] = &claim{file: file}
			if file.Nth = 1; p != nil {
				file.Nth, file.Series = p.file.Nth+1, p.file.series()
			}
		} else {
			file.Series = p.file.series()
		}
		skipped := known.First && t.old(f)
		if !skipped {
			file.Series = cmp.Or(file.Series, kin.series(f))
		}
		if t.apart || !in.inherits() || file.Series == file.Group {
			file.Series = ""
		}
		c := &claim{file: file, home: f}
		if !known.Mine(in.group(file)) {
			kin.meet(c)
			continue
		}
		if file.Since = min(t.last.since(before), time.Now().UnixNano()); before != nil {
			file.Shape = t.last.shapeAfter(before)
		}
		if file.Since == 0 || before != nil && before.home == nil { // what is found later would come out of order
			file.Since = max(file.Since, slices.MaxFunc(t.last.ofLog(f.log), olderFirst).Modified)
		}
		if skipped {
			if !f.measured {
				file.Size = int64(f.stated)
			}
			file.Skip = file.Size
		} else if file.Skip, err = t.vouch(ctx, f, before, sequences[f.log], alike[f.group]); err != nil {
			return nil, err
		}
		if p := kin.before(f, file.series(), last[series]); p != nil {
			if file.After = anyText(p.name); p.live() {
				t.relist() // a survey has it yield
			}
		}
		name := in.newName(f)
		c.name = name
		kin.meet(c)
		kin.queue(c, true)
		if f.role != roleLive {
			last[series] = &claim{name: name}
		}
		start := End{File: file}
		g := in.Generation(name, start, false)
		g.mu.Lock()
		g.home, g.judged = home{LogFile: f, text: file.Fingerprint, length: file.Size, live: f.role == roleLive, shape: file.Shape}, t.surveys.Load()
		g.mu.Unlock()
		t.assign(f.real, g)
		listed = append(listed, connect.Partition[End]{Name: name, End: file.Size, Start: start, Group: in.group(file), After: string(file.After)})
	}
	return listed, nil
}

// inOrder returns the new files of the logs that a verdict is sure of, by their time of modification
// and within a log by its sequence. A log waits while its rotator is at work.
func (t *tracker) inOrder(v *verdict, newest map[string]*claim) (files []*LogFile, sequences map[string]sequence) {
	s, byLog := t.last, map[string][]*LogFile{}
	unfinished := func(f *LogFile) bool {
		return f.role != roleStray && !f.taken && f.content != nil && f.damage != nil && s.twin(f) == nil && time.Since(time.Unix(0, f.Modified)) < damagedFor
	}
	for _, f := range v.fresh {
		if v.sure(f.log) && (newest[f.log] == nil || !slices.ContainsFunc(s.ofLog(f.log), unfinished)) {
			files, byLog[f.log] = append(files, f), append(byLog[f.log], f)
		}
	}
	patience := max(t.Grace/2, t.HeldAfter) // for a rotator that may be renumbering
	if t.SkipLost || !t.strict() {
		patience = t.Grace / 2
	}
	sequences, holes := make(map[string]sequence, len(byLog)), map[string]time.Time{}
	for log, own := range byLog {
		var anchor *LogFile
		if c := newest[log]; c != nil && !c.live() && !t.apart {
			anchor = c.home
		}
		if sequences[log] = s.sequence(own, s.ofLog(log), anchor); sequences[log].missing == "" {
			continue
		}
		if holes[log] = cmp.Or(t.holes[log], time.Now()); time.Since(holes[log]) < patience {
			delete(byLog, log)
		}
	}
	t.holes, files = holes, slices.DeleteFunc(files, func(f *LogFile) bool { return byLog[f.log] == nil })
	slices.SortFunc(files, olderFirst)
	for i, f := range files {
		files[i], byLog[f.log] = byLog[f.log][0], byLog[f.log][1:]
	}
	return files, sequences
}

func (in *Input) newName(f *LogFile) string {
	in.Tracker.mu.Lock()
	defer in.Tracker.mu.Unlock()
	for id := fsys.SumOf(fmt.Append(nil, f.Stat, f.group)); ; id++ {
		if name := fmt.Sprintf("%s#%08x", f.path, id); in.generations[name] == nil {
			return name
		}
	}
}
