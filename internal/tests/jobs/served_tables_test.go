package jobs

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type servedAccount struct {
	ID    int
	Cents int64
}

// An edit is one value of a log of accounts.
type edit struct {
	servedAccount
	Op string // put, delete, clear, fail or commit
}

var commit = edit{Op: "commit"}

func put(id int, cents int64) edit { return edit{servedAccount{id, cents}, "put"} }

func accountsOf(edits stream.Stream[edit]) table.Table[servedAccount] {
	log := table.Transactions(edits, "log", func(e edit) bool { return e == commit })
	return table.From(log, "accounts", func(e edit, to *table.Editor[int, servedAccount]) error {
		switch e.Op {
		case "put":
			to.Put(e.ID, e.servedAccount)
		case "delete":
			to.Delete(e.ID)
		case "clear":
			to.Clear()
		case "fail":
			to.Fail(e.ID, "Cents", errors.New("NULL is no number"))
		}
		return nil
	}).Parallel(3)
}

// A servedBank runs a log of accounts.
type servedBank struct {
	*servedService
	in       *servedFeed[edit]
	changes  atomic.Int64 // that the base table has emitted
	accounts askback.View[int, servedAccount]
	signs    askback.View[bool, stream.Entry[bool, int64]]
}

func servedOpenBank(t *testing.T, in *servedFeed[edit], options ...askback.Option) *servedBank {
	top := stream.New("bank")
	b := &servedBank{in: in}
	tap := func(servedAccount) bool { return b.changes.Add(1) > 0 }
	accounts := table.Filter(accountsOf(stream.From(top, "in", in)), "tap", tap)
	cents := func(a servedAccount) int64 { return a.Cents }
	sums := table.Group(accounts, "sums", func(a servedAccount) bool { return a.Cents < 0 }, table.Sum(cents)).Parallel(2)
	table.Serve(sums, "signs", func(e stream.Entry[bool, int64]) bool { return e.Key })
	b.servedService = servedServe(t, top, options...)
	b.accounts = askback.Values[int, servedAccount](&b.Job, "accounts")
	b.signs = askback.Values[bool, stream.Entry[bool, int64]](&b.Job, "signs")
	return b
}

// apply adds edits, and waits until the table has emitted so many changes since its start.
func (b *servedBank) apply(t *testing.T, changes int64, edits ...edit) {
	t.Helper()
	b.in.add(edits...)
	for ctx := patient(t); b.changes.Load() < changes; time.Sleep(time.Millisecond) {
		must.Do(t, ctx.Err())
	}
}

// waits checks that the reads of a key wait, and at last for a reason.
func (b *servedBank) waits(t *testing.T, id int, why string) {
	t.Helper()
	for ctx := patient(t); !t.Failed(); must.Do(t, ctx.Err()) {
		_, _, err := b.accounts.Get(brief(t), id)
		servedFails(t, err, true, "")
		if err != nil && strings.Contains(err.Error(), why) {
			return
		}
	}
}

func (b *servedBank) all(t *testing.T) map[int]int64 {
	t.Helper()
	all := map[int]int64{}
	for _, e := range collect(t, b.accounts.All(patient(t))) {
		if _, twice := all[e.Key]; twice || e.Key != e.Value.ID {
			t.Fatalf("the listing has %v, twice: %t", e, twice)
		}
		all[e.Key] = e.Value.Cents
	}
	return all
}

func TestTableAnswersFromWholeRounds(t *testing.T) {
	dir := t.TempDir()
	b := servedOpenBank(t, feedOf(put(1, 100), put(2, -100)), askback.WithDir(dir))
	b.waits(t, 1, "it is loading")
	b.waits(t, 9, "it is loading")
	servedFails(t, b.Ready(brief(t)), true, "has not caught up")
	for e, err := range b.State(brief(t), "accounts", "9") {
		if !errors.Is(err, askback.ErrUnavailable) {
			t.Errorf("Job.State yields %v, %v", e, err)
		}
	}

	b.in.add(commit)
	must.Do(t, b.Ready(patient(t)))
	has(t, b.signs, true, stream.Entry[bool, int64]{Key: true, Value: -100})
	before := fmt.Sprint(b.all(t))

	b.apply(t, 8, put(1, 7), put(1, 70), edit{servedAccount{ID: 2}, "delete"}, put(3, -70))
	has(t, b.accounts, 1, servedAccount{1, 100})
	has(t, b.accounts, 2, servedAccount{2, -100})
	lacks(t, b.accounts, 3)
	if got := fmt.Sprint(b.all(t)); got != before || got != "map[1:100 2:-100]" {
		t.Errorf("within a transaction the table is %s, before it %s", got, before)
	}
	entries := collect(t, b.State(patient(t), "accounts", "1"))
	if len(entries) != 1 || string(entries[0].Value) != `{"ID":1,"Cents":100}` {
		t.Errorf("Job.State yields %v", entries)
	}
	var listed []string // as by "askback state"
	socket := must.Get(jobdir.Open(t.Context(), dir)).State()
	for _, row := range collect(t, inspect.Rows(patient(t), socket, inspect.Query{Step: "accounts"})) {
		listed = append(listed, string(row.Value))
	}
	slices.Sort(listed)
	if got := strings.Join(listed, ""); got != `{"ID":1,"Cents":100}{"ID":2,"Cents":-100}` {
		t.Errorf("the command lists %s", got)
	}

	b.in.add(commit)
	servedAwait(t, b.accounts, 3, servedAccount{3, -70})
	servedAwait(t, b.signs, false, stream.Entry[bool, int64]{Value: 70})
	if got := fmt.Sprint(b.all(t)); got != "map[1:70 3:-70]" {
		t.Errorf("the table is %s", got)
	}
	if got := collect(t, b.State(patient(t), "signs", "false")); len(got) != 1 {
		t.Errorf("Job.State yields %v", got)
	}

	b.apply(t, 10, edit{Op: "clear"})
	b.waits(t, 1, "within a transaction")
	b.in.add(put(1, 5), put(4, 6), edit{servedAccount{ID: 4}, "fail"}, commit)
	servedAwait(t, b.accounts, 1, servedAccount{1, 5})
	_, _, err := b.accounts.Get(patient(t), 4)
	for err == nil { // its task has yet to get the round
		_, _, err = b.accounts.Get(patient(t), 4)
	}
	servedFails(t, err, true, "NULL is no number")
	has(t, b.signs, false, stream.Entry[bool, int64]{Value: 70})

	_, _, err = askback.Values[bool, int64](&b.Job, "sums").Get(patient(t), true)
	servedFails(t, err, false, "table.Serve")
}

// Rounds replace the whole table while a slow reader lists it.
func TestListingStaysInItsRound(t *testing.T) {
	const rows = 20_000
	var load, replace []edit
	for id := range rows {
		load = append(load, put(id, 1))
		switch id % 3 {
		case 0:
			replace = append(replace, put(id, 2))
		case 1:
			replace = append(replace, edit{servedAccount{ID: id}, "delete"}, put(rows+id, 2))
		default:
			replace = append(replace, edit{servedAccount{ID: id}, "delete"}, put(id, 2))
		}
	}
	b := servedOpenBank(t, feedOf(append(load, commit)...))
	must.Do(t, b.Ready(patient(t)))
	seen := map[int]bool{}
	for e, err := range b.accounts.All(patient(t)) {
		if err != nil || e.Value.Cents != 1 || seen[e.Key] {
			t.Fatalf("after %d rows comes %v, %v", len(seen), e, err)
		}
		seen[e.Key] = true
		switch len(seen) {
		case 1:
			b.in.add(append(replace, commit)...)
			servedAwait(t, b.signs, false, stream.Entry[bool, int64]{Value: 2 * rows})
		case rows / 2:
			b.in.add(edit{Op: "clear"}, put(0, 3), commit)
			servedAwait(t, b.signs, false, stream.Entry[bool, int64]{Value: 3})
		}
	}
	if len(seen) != rows {
		t.Errorf("the listing has %d rows, want %d", len(seen), rows)
	}
}

// A task that is restored within a transaction does not know what its rows were before.
func TestRestartWithinATransaction(t *testing.T) {
	in, dir := feedOf(put(1, 100), commit), askback.WithDir(t.TempDir())
	b := servedOpenBank(t, in, dir, askback.WithVersion("1"))
	servedAwait(t, b.accounts, 1, servedAccount{1, 100})
	b.apply(t, 3, put(1, 7))
	b.stop(t)

	b = servedOpenBank(t, in, dir, askback.WithVersion("1"))
	b.waits(t, 1, "within a transaction")
	in.add(put(1, 8), commit)
	has(t, b.accounts, 1, servedAccount{1, 8})
}

func TestLastGoodRoundOutlivesARestart(t *testing.T) {
	in, dir := feedOf(put(1, 100), commit), askback.WithDir(t.TempDir())
	good := stream.Entry[bool, int64]{Value: 100}
	b := servedOpenBank(t, in, dir)
	servedAwait(t, b.signs, false, good)
	b.apply(t, 2, put(2, 5), edit{servedAccount{ID: 2}, "fail"}, commit)
	must.Do(t, b.Ready(patient(t)))
	b.stop(t)

	b = servedOpenBank(t, in, dir)
	must.Do(t, b.Ready(patient(t)))
	has(t, b.signs, false, good)
	in.add(put(2, 6), commit)
	servedAwait(t, b.signs, false, stream.Entry[bool, int64]{Value: 106})
}

func TestBadRowOfATableThatIsOnlyRead(t *testing.T) {
	top, in := stream.New("alone"), feedOf(edit{servedAccount{ID: 2}, "fail"}, commit)
	accountsOf(stream.From(top, "in", in))
	s := servedServe(t, top)
	for _, shown := range []bool{true, false} {
		for ctx := patient(t); ; time.Sleep(time.Millisecond) {
			must.Do(t, ctx.Err())
			w := httptest.NewRecorder()
			s.health.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			if strings.Contains(w.Body.String(), "fails the reads of its bad rows (1)") == shown {
				break
			}
		}
		in.add(put(2, 6), commit)
	}
}
