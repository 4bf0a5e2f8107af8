package httpsink

import (
	"bytes"
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// ClickHouse returns the settings that insert values of format.JSON into a table, given the address of the server's
// HTTP interface. The table is named as in SQL. Add the login. Under a light load, each task makes about one insert a
// second. A row that cannot be parsed, has a field without a column, or violates a constraint is rejected.
//
// A crash can insert rows twice. To have each once, unset AtLeastOnce, set KeyField, order a ReplacingMergeTree by
// that column, and read it with FINAL.
//
// The address may have further settings as parameters, which take precedence. A Distributed table needs
// insert_distributed_sync=1, and a user whose profile turns wait_for_async_insert off must turn it on there.
func ClickHouse(address, table string) Config {
	return Config{
		URL: extend(address, "/", url.Values{
			"query":                            {"INSERT INTO " + table + " FORMAT JSONEachRow"},
			"input_format_skip_unknown_fields": {"0"},
			"date_time_input_format":           {"best_effort"}, // for the RFC 3339 text of a time.Time
		}),
		Batch: Lines, AtLeastOnce: true, Gzip: true, MaxValues: 50_000, Interval: time.Second,
	}
}

// The rest of this file applies to any Config whose URL has an insert for ClickHouse.
var (
	insertQuery = regexp.MustCompile(`(?is)^\s*INSERT\s+INTO\b.*\bFORMAT\s+\w+`)
	// Settings are parameters of the URL, or within its query.
	waitIsOff        = regexp.MustCompile(`(?i)\bwait_for_async_insert\s*=\s*'?(0|false)\b`)
	asyncIsOff       = regexp.MustCompile(`(?i)\basync_insert\s*=\s*'?(0|false)\b`)
	asksToDropEquals = regexp.MustCompile(`(?i)insert_deduplicate\s*=\s*'?(1|true)\b|\bdeduplicate_insert\s*=`)

	exceptionCode = regexp.MustCompile(`(?s)\bCode: (\d+)\b.*DB::`)
)

// insertsUnawaited reports whether a URL has ClickHouse answer before it has stored the rows. A user's
// profile may turn async_insert on, so the URL need not.
func insertsUnawaited(u *url.URL) bool {
	query, _ := url.QueryUnescape(u.RawQuery) // the server refuses a malformed one
	return waitIsOff.MatchString(query) && !asyncIsOff.MatchString(query)
}

// inserts chooses the URL of each request. ClickHouse drops a batch that equals an earlier one, and without keys
// two different values can make equal batches. From version 26.2 on only deduplicate_insert turns that off, and
// earlier versions refuse that setting.
type inserts struct {
	urls     [2]string    // for a new server, and for an old one
	oldUntil atomic.Int64 // in Unix nanoseconds; the server may be upgraded
}

// insertURLs returns inserts.urls. Both are Config.URL if that needs no further settings.
func insertURLs(c *Config, u *url.URL) [2]string {
	query, _ := url.QueryUnescape(u.RawQuery)
	if c.KeyField != "" || !insertQuery.MatchString(u.Query().Get("query")) || asksToDropEquals.MatchString(query) {
		return [2]string{c.URL, c.URL}
	}
	old := extend(c.URL, "", url.Values{"insert_deduplicate": {"0"}})
	return [2]string{extend(old, "", url.Values{"deduplicate_insert": {"disable"}}), old}
}

func (i *inserts) url() string {
	if until := i.oldUntil.Load(); until != 0 && time.Now().UnixNano() < until {
		return i.urls[1]
	}
	return i.urls[0]
}

// fallsBack reports whether the answer to a request shows an old server, which has inserted nothing.
func (i *inserts) fallsBack(address string, h http.Header, text []byte) bool {
	const unknownSetting = 115
	if address == i.urls[1] || codeOf(h, text) != unknownSetting ||
		!bytes.Contains(text, []byte("deduplicate_insert")) {
		return false
	}
	i.oldUntil.Store(time.Now().Add(time.Minute).UnixNano())
	return true
}

// codeOf returns the code of ClickHouse's exception; 0 if the answer has none.
func codeOf(h http.Header, text []byte) int {
	code := h.Get("X-Clickhouse-Exception-Code")
	if found := exceptionCode.FindSubmatch(text[:min(len(text), maxSearched)]); found != nil {
		code = cmp.Or(code, string(found[1]))
	}
	n, _ := strconv.Atoi(code)
	return n
}

var (
	// rowCodes stand for a row that cannot be stored: a violated constraint, a value that does not fit its column,
	// or a function of the table that fails for it.
	rowCodes = []int{6, 38, 41, 69, 70, 72, 117, 131, 153, 349, 376, 395, 407, 469, 691}
	// passingCodes stand for trouble that can strike at any row: a broken request, a timeout, a lack of memory.
	passingCodes = []int{32, 33, 159, 209, 210, 241, 394}
)

// blamesRow reports whether ClickHouse, which answers most errors with status 500, has refused a row.
func blamesRow(h http.Header, text []byte) bool {
	code := codeOf(h, text)
	namesRow := bytes.Contains(text, []byte("(at row ")) ||
		bytes.Contains(text, []byte("(while read the value of key "))
	return slices.Contains(rowCodes, code) || code != 0 && namesRow && !slices.Contains(passingCodes, code)
}

// extend adds a path to an address, and those parameters that it lacks. It leaves an invalid one for Config.check.
func extend(address, path string, parameters url.Values) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	if path != "" {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/")+path, ""
	}
	for name := range u.Query() {
		delete(parameters, name)
	}
	u.RawQuery = strings.Trim(u.RawQuery+"&"+parameters.Encode(), "&")
	return u.String()
}
