package manual_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func requestBody(r *http.Request) []byte {
	if r.Header.Get("Content-Encoding") == "gzip" {
		return must.Get(io.ReadAll(must.Get(gzip.NewReader(r.Body))))
	}
	return must.Get(io.ReadAll(r.Body))
}

func TestConnectHTTP(test *testing.T) {
	type Order struct {
		Customer string
		Cents    int
	}
	var mu sync.Mutex
	var got []string
	note := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, regexp.MustCompile(`[0-9a-f-]{36}`).ReplaceAllString(fmt.Sprintf(format, args...), "KEY"))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, login := requestBody(r), r.Header.Get("Authorization")
		switch bad := bytes.Contains(body, []byte("-1}")) || bytes.Contains(body, []byte("-1,")); {
		case bad && login == "":
			fmt.Fprint(w, `{"error":"invalid_value"}`)
		case bad:
			w.WriteHeader(http.StatusUnprocessableEntity)
		default:
			note("%s|%s|%s|%s", r.URL.Query().Get("query"), login, r.Header.Get("Idempotency-Key"), body)
		}
	}))
	defer server.Close()
	url, file := server.URL, filepath.Join(test.TempDir(), "token")
	must.Do(test, os.WriteFile(file, []byte("pw\n"), 0o600))
	must.Do(test, askback.SecretFile("api-token", file))
	t := stream.New("orders")
	orders := stream.From(t, "orders", stream.Slice(Order{"ada", 250}, Order{"bob", -1}))

	token := func() ([]byte, error) { return askback.Secret("api-token") }
	sink := httpsink.Sink(httpsink.Config{URL: url, Token: token}, format.JSON[Order]())
	rejected := stream.To(orders, "api", sink.Key(func(o Order) string { return o.Customer })).DeadLetters()

	bulk := httpsink.Config{URL: url, Batch: httpsink.Lines, KeyField: "event_id"}
	bulk.Interpret = func(status int, body []byte) int {
		switch {
		case status == http.StatusConflict:
			return http.StatusOK
		case status == http.StatusOK && bytes.Contains(body, []byte(`"error":"invalid_value"`)):
			return http.StatusBadRequest
		case status == http.StatusOK && bytes.Contains(body, []byte(`"error":`)):
			return http.StatusServiceUnavailable
		}
		return status
	}

	password := token
	clickhouse := httpsink.ClickHouse(url, "orders")
	clickhouse.User, clickhouse.Password = "loader", password

	stream.To(orders, "bulk", httpsink.Sink(bulk, format.JSON[Order]())).Drop()
	stream.To(orders, "clickhouse", httpsink.Sink(clickhouse, format.JSON[Order]())).Drop()
	stream.ForEach(rejected, "dead", func(_ context.Context, d stream.Dead[Order]) error {
		note("dead %v", d.Value)
		return nil
	})
	must.Get(askback.Run(test.Context(), t))
	want := []string{
		`INSERT INTO orders FORMAT JSONEachRow|Basic bG9hZGVyOnB3||{"Customer":"ada","Cents":250}` + "\n",
		"dead {bob -1}",
		`|Bearer pw|"KEY"|{"Customer":"ada","Cents":250}`,
		`|||{"Customer":"ada","Cents":250,"event_id":"KEY"}` + "\n",
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		test.Errorf("%q, want %q", got, want)
	}
}
