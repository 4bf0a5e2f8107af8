package httpsink

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
)

// Elasticsearch returns the settings that add values of format.JSON to an index or a data stream of Elasticsearch or
// OpenSearch, given the address of the server. Add the login. A document that does not fit the mapping is rejected,
// also if a failure store keeps it. One that meets a full queue or a closed index is sent again.
//
// The idempotency key is the document's id, so a repeated value is dropped. That holds within one index: behind an
// alias or a data stream that has rolled over meanwhile, the value is there twice.
func Elasticsearch(address, index string) Config {
	const fields = "items.*.status,items.*.error,items.*.failure_store"
	return Config{
		URL:    extend(address, "/"+index+"/_bulk", url.Values{"filter_path": {fields}}),
		Header: http.Header{"Content-Type": {"application/x-ndjson"}},
		Gzip:   true, Body: bulkBody, Outcomes: bulkOutcomes,
	}
}

func bulkBody(dst []byte, values []Value) []byte {
	for _, v := range values {
		dst = append(dst, `{"create":{`...)
		if len(v.ID) > 0 {
			dst = append(append(append(dst, `"_id":"`...), v.ID...), '"')
		}
		dst = append(append(append(dst, "}}\n"...), v.Record...), '\n')
	}
	return dst
}

// indexFault matches the errors with status 400 that no document causes: the index is closed, has an invalid name, or
// would exceed the limit of shards, or an alias has no index to write to.
var indexFault = regexp.MustCompile(
	`"type":"(index_closed|invalid_index_name|validation)_exception"|"reason":"no write index is defined`)

func bulkOutcomes(_ int, body []byte, _ int) (each []Outcome) {
	var answer struct {
		Items []struct {
			Create struct {
				Status       int
				Error        json.RawMessage
				FailureStore string `json:"failure_store"`
			}
		}
	}
	_ = json.Unmarshal(body, &answer) // without outcomes, no value counts as accepted
	for _, item := range answer.Items {
		o := Outcome{Status: item.Create.Status, Reason: string(item.Create.Error)}
		switch {
		case o.Status == http.StatusConflict: // the index has a document with that key
			o.Status = http.StatusOK
		case item.Create.FailureStore == "used": // the status is 201
			o = Outcome{Status: http.StatusBadRequest, Reason: "the document has gone to the stream's failure store"}
		case o.Status == http.StatusBadRequest && indexFault.MatchString(o.Reason):
			o.Status = http.StatusServiceUnavailable
		}
		each = append(each, o)
	}
	return each
}

// A LokiEntry is a value for Loki.
type LokiEntry struct {
	// Stream has the labels.
	Stream map[string]string `json:"stream"`
	// Values has, for each line, its time in Unix nanoseconds and its text.
	Values [][2]string `json:"values"`
}

// Loki returns the settings that push values of format.JSON[LokiEntry] to Loki, given the address of the server.
//
// Loki shows entries with equal labels, time and line only once, so take the time from the event. It rejects an entry
// that is too old, so give the sink dead letters. An entry that is too old only when it is repeated becomes a dead
// letter although Loki has it.
func Loki(address string) Config {
	return Config{URL: extend(address, "/loki/api/v1/push", nil), AtLeastOnce: true, Gzip: true, Body: lokiBody}
}

func lokiBody(dst []byte, values []Value) []byte {
	dst = append(dst, `{"streams":[`...)
	for _, v := range values {
		dst = append(append(dst, v.Record...), ',')
	}
	return append(dst[:len(dst)-1], "]}"...)
}
