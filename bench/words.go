package bench

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/tools/words"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// wordcount counts the words of a text that is read over and over. Words have no numbers, so that they are as short
// as everywhere; now and then a line is followed by a probe, which travels as a word does and is timed instead of
// counted.
func wordcount(s *Spec, restores bool) (*job, error) {
	j, text, err := wordJob(s, restores, 1)
	if err != nil {
		return nil, err
	}
	lines := int64(text.Len())
	j.topology.Spout("lines", j.feed(func(n int64, out spout.Emitter) error {
		if err := out.Row().Bytes(text.Line(int(n % lines))).Emit(); err != nil {
			return err
		}
		return j.probe(n, out)
	})).Fields("line")
	s.middle(j.topology.Bolt("split", bolt.Func(splitOrPass))).Shuffle("lines").Fields("word")
	j.countWords(s, "split")
	return j.job, nil
}

// wordcountFused is wordcount with sources that split their lines.
func wordcountFused(s *Spec, restores bool) (*job, error) {
	j, text, err := wordJob(s, restores, s.Parallel)
	if err != nil {
		return nil, err
	}
	lines := int64(text.Len())
	j.topology.Spout("lines", j.feed(func(n int64, out spout.Emitter) error {
		for w := range words.Of(text.Line(int(n % lines))) {
			if err := out.Row().Bytes(w).Emit(); err != nil {
				return err
			}
		}
		return j.probe(n, out)
	})).Parallel(s.Parallel).Fields("word")
	j.countWords(s, "lines")
	return j.job, nil
}

func wordcountTyped(s *Spec, restores bool) (*job, error)    { return typedWords(s, restores, false) }
func wordcountCombined(s *Spec, restores bool) (*job, error) { return typedWords(s, restores, true) }

// typedWords is TypedWordCount, fused. Its counts are known at the end only, so the sources count lines.
func typedWords(s *Spec, restores, combine bool) (*job, error) {
	j, text, err := wordJob(s, restores, s.Parallel)
	if err != nil {
		return nil, err
	}
	j.filters, j.worth = true, text.wordsIn
	j.results[0] = map[string]int64{}
	lines := int64(text.Len())
	source := feedOf[Line]{j.meter, func(n int64, out func(Line)) { out(Line{text.Line(int(n % lines))}) }}
	j.topology = TypedWordCount(source, s.Parallel, true, combine, func(word []byte, n int64) { j.results[0][string(word)] = n }).Builder()
	return j.job, nil
}

// A wordCounter is a job whose results are counts of words.
type wordCounter struct {
	*job
	results []map[string]int64 // of each count task
}

// wordJob begins a job whose results are compared with the words of the lines that its sources have emitted.
func wordJob(s *Spec, restores bool, sources int) (*wordCounter, *Text, error) {
	text, err := s.text()
	if err != nil {
		return nil, nil, err
	}
	if s.Shuffled {
		text = text.shuffled(s.Seed)
	}
	j := &wordCounter{results: make([]map[string]int64, s.Parallel)}
	j.job = &job{meter: newMeter(s, sources, s.Parallel, restores), sink: "count", topology: topology.New("wordcount")}
	j.check = func(*Resume) (verdict, error) {
		times := make([]int64, text.Len()) // how often each line was emitted
		for n := range j.numbers {
			times[n%int64(len(times))]++
		}
		return compare(merged(j.results), text.count(times)), nil
	}
	return j, text, nil
}

// countWords adds the bolt that counts what an operator emits.
func (j *wordCounter) countWords(s *Spec, from string) {
	j.topology.Bolt("count", func() bolt.Bolt { return &wordSink{sink: sink{m: j.meter}, results: j.results} }).
		Parallel(s.Parallel).GroupBy(from, "word")
}

// probe emits a probe after some lines.
func (j *wordCounter) probe(n int64, out spout.Emitter) error {
	if !j.sampled(n) {
		return nil
	}
	return out.Row().Bytes(probe(n)).Emit()
}

// count counts the words of lines that were read so many times.
func (t *Text) count(times []int64) map[string]int64 {
	counts := map[string]int64{}
	for i, k := range times {
		if k > 0 {
			for w := range words.Of(t.Line(i)) {
				counts[string(w)] += k
			}
		}
	}
	return counts
}

// probe is a line that no text has: it begins with a zero byte.
func probe(n int64) []byte { return binary.BigEndian.AppendUint64([]byte{0}, uint64(n)) }

func isProbe(b []byte) bool { return len(b) == 9 && b[0] == 0 }

func splitOrPass(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if line := t.Bytes(0); isProbe(line) {
		return out.Row().Bytes(line).Emit()
	}
	return words.Split{}.Execute(ctx, t, out)
}

// A wordSink counts words, and times probes.
type wordSink struct {
	sink
	words.Count
	batch   [][]byte
	results []map[string]int64
	task    int
}

func (w *wordSink) Prepare(ctx bolt.Context) error {
	w.task = ctx.Task().Alias.Index
	if err := w.sink.Prepare(ctx); err != nil {
		return err
	}
	return w.Count.Prepare(ctx)
}

func (w *wordSink) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	word := t.Bytes(0)
	if isProbe(word) {
		w.time(int64(binary.BigEndian.Uint64(word[1:])))
		return nil
	}
	*w.N.At(word)++
	w.tick()
	return nil
}

func (w *wordSink) ExecuteFrame(_ context.Context, tuples *tuple.Batch, _ bolt.Emitter) error {
	tuples.Take(batchSize)
	w.batch = slices.DeleteFunc(tuples.AppendBytes(w.batch[:0], 0), func(word []byte) bool {
		if isProbe(word) {
			w.time(int64(binary.BigEndian.Uint64(word[1:])))
		}
		return isProbe(word)
	})
	for _, n := range w.N.AtEach(w.batch) {
		*n++
	}
	w.ticks(len(w.batch))
	return nil
}

// batchSize is how many tuples a sink takes in a call: their keys stay in the first-level cache.
const batchSize = 256

// Finish hands the counts over.
func (w *wordSink) Finish(ctx context.Context, out bolt.Emitter) error {
	w.results[w.task] = maps.Collect(w.N.All())
	return w.sink.Finish(ctx, out)
}

// merged adds up the results of all tasks.
func merged[K comparable](results []map[K]int64) map[K]int64 {
	all := map[K]int64{}
	for _, r := range results {
		for k, n := range r {
			all[k] += n
		}
	}
	return all
}
