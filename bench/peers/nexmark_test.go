package peers

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bench/nexmark"
	"github.com/askback/askback/internal/testkit/suite"
)

// rows writes results as Flink writes tuples: their fields in brackets. Elements of an array are fields with numbers.
func rows[T any](results []T, fields ...string) (all []string) {
	for _, r := range results {
		var row []string
		for _, path := range fields {
			v := reflect.ValueOf(r)
			for name := range strings.SplitSeq(path, ".") {
				if i, err := strconv.Atoi(name); err == nil {
					v = v.Index(i)
				} else {
					v = v.FieldByName(name)
				}
			}
			row = append(row, fmt.Sprint(v))
		}
		all = append(all, "("+strings.Join(row, ",")+")")
	}
	return all
}

// Flink's queries have the results of the plain ones.
func TestNexmarkInFlink(t *testing.T) {
	suite.System(t)
	dir := needPeer(t, Flink)
	const n = 60_000 // a minute
	input, events := record(t, n)
	bid := []string{"Auction", "Bidder", "Price", "Time"}
	var counts []string
	for _, level := range []string{"All", "Low", "Middle", "High"} {
		counts = append(counts, level+".Bids", level+".Bidders", level+".Auctions")
	}
	table := map[int64]string{}
	for key := range int64(10_000) {
		table[key] = fmt.Sprint("value-", key)
	}
	queries := map[string][]string{
		"q2":  rows(nexmark.Q2(events), "Auction", "Price"),
		"q3":  rows(nexmark.Q3(events), "Name", "City", "State", "Auction"),
		"q4":  rows(nexmark.Q4(events), "Window", "Category", "Price"),
		"q5":  rows(nexmark.Q5(events), "Window", "Auction", "Bids"),
		"q6":  rows(nexmark.Q6(events), "Seller", "Price"),
		"q7":  rows(nexmark.Q7(events), bid...),
		"q8":  rows(nexmark.Q8(events), "ID", "Name", "Reserve"),
		"q9":  rows(nexmark.Q9(events), "Auction.ID", "Auction.Category", "Auction.Expires", "Bid.Bidder", "Bid.Price", "Bid.Time", "Auction.Seller"),
		"q11": rows(nexmark.Q11(events), "Bidder", "Bids", "Start", "End"),
		"q13": rows(nexmark.Q13(events, table), append(bid, "Value")...),
		"q14": rows(nexmark.Q14(events), "Auction", "Bidder", "Price", "TimeOfDay", "Time", "Extra", "Cs"),
		"q15": rows(nexmark.Q15(events), append([]string{"Day"}, counts...)...),
		"q16": rows(nexmark.Q16(events), append([]string{"Channel", "Day", "Minute"}, counts...)...),
		"q17": rows(nexmark.Q17(events), "Auction", "Day", "Bids", "Low", "Middle", "High", "Min", "Max", "Average", "Sum"),
		"q18": rows(nexmark.Q18(events), bid...),
		"q19": rows(nexmark.Q19(events), append(bid, "Rank")...),
		"q20": rows(nexmark.Q20(events), "Bid.Auction", "Bid.Bidder", "Bid.Price", "Bid.Time", "Auction.Seller", "Auction.Expires"),
		"q21": rows(nexmark.Q21(events), "Auction", "Bidder", "Price", "Channel", "ChannelID"),
		"q22": rows(nexmark.Q22(events), "Auction", "Bidder", "Price", "Channel", "Folders.0", "Folders.1", "Folders.2"),
	}
	results := t.TempDir()
	workload := "nexmark-" + strings.Join(slices.Sorted(maps.Keys(queries)), ",") // all in one run: to start Flink takes seconds
	if _, err := Run(t.Context(), Spec{System: Flink, Dir: dir, Workload: workload, Input: input, Results: results, Limit: n}, nil); err != nil {
		t.Fatal(err)
	}
	sameResults(t, results, queries)
}

// needPeer builds a system, or skips the test.
func needPeer(t *testing.T, system string) (dir string) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: a peer takes seconds to start")
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		suite.Lacks(t, system+" needs Java 17 and Maven: install the Debian package maven")
	}
	// Results are checked here, not speed: a short run spends much of its time compiling and verifying.
	t.Setenv("JDK_JAVA_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmn256m -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote")
	dir = os.Getenv("ASKBACK_PEERS") // a folder in which they are built
	if err := Build(t.Context(), system, dir); err != nil {
		if offline(err) {
			suite.Lacks(t, "Maven reached no repository: "+err.Error())
		}
		t.Fatal(err)
	}
	return dir
}

// record writes n events, a thousand a second, to a file.
func record(t *testing.T, n int64) (input string, events []nexmark.Event) {
	t.Helper()
	rec, err := nexmark.Record(nexmark.Config{Delay: time.Millisecond, OpenAuctions: 10}, n)
	if err != nil {
		t.Fatal(err)
	}
	input = filepath.Join(t.TempDir(), "events")
	file, err := os.Create(input)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := rec.WriteTo(file); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	return input, rec.Play().Events(0, n)
}

// sameResults compares the file of each query in a folder with its rows, in any order.
func sameResults(t *testing.T, results string, queries map[string][]string) {
	for query, want := range queries {
		t.Run(query, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(results, query))
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
			slices.Sort(got)
			slices.Sort(want)
			if len(want) == 0 || !slices.Equal(got, want) {
				i := 0
				for i < min(len(got), len(want)) && got[i] == want[i] {
					i++
				}
				t.Errorf("%d results, want %d; the first that differ are %q, want %q", len(got), len(want), got[i:min(i+2, len(got))], want[i:min(i+2, len(want))])
			}
		})
	}
}
