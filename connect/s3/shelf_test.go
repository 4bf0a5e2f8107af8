package s3_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/internal/testkit/s3test"
)

// A shelf is the bucket "b" in memory, for reading. It has what the real store of the tests cannot: objects of any age,
// archived ones, and a million. The case beyondTheLimit runs on both.
type shelf struct {
	s3.Config
	requests atomic.Int64

	mu      sync.Mutex
	objects []shelved // by key
}

type shelved struct {
	key, text string
	at        time.Time
	refusal   string // the code with which a GET fails
	kmsKey    string // not "": it is under SSE-KMS
	customer  bool   // that key is one for SSE-C
}

func (o *shelved) etag() string { return fmt.Sprintf(`"%x"`, md5.Sum([]byte(o.kmsKey+o.text))) }

func newShelf(t testing.TB) *shelf {
	s := new(shelf)
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.Endpoint = server.URL
	s3test.Setenv(t, server.URL)
	return s
}

func (s *shelf) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s.objects, key, func(o shelved, key string) int {
		return strings.Compare(o.key, key)
	})
}

func (s *shelf) add(o shelved) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o.at.IsZero() {
		o.at = time.Now()
	}
	i, found := s.find(o.key)
	if found {
		s.objects[i] = o
		return
	}
	s.objects = slices.Insert(s.objects, i, o)
}

func (s *shelf) put(key, text string) { s.add(shelved{key: key, text: text}) }

func (s *shelf) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/b"), "/")
	i, found := s.find(key)
	switch {
	case key == "":
		s.list(w, r.URL.Query())
	case !found:
		s3test.Fail(w, http.StatusNotFound, "NoSuchKey")
	case s.objects[i].refusal == "NoSuchKey":
		s3test.Fail(w, http.StatusNotFound, "NoSuchKey")
	case s.objects[i].refusal != "":
		s3test.Fail(w, http.StatusForbidden, s.objects[i].refusal)
	default:
		w.Header().Set("ETag", s.objects[i].etag())
		if s.objects[i].customer {
			w.Header().Set("X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256")
		} else if s.objects[i].kmsKey != "" {
			w.Header().Set("X-Amz-Server-Side-Encryption", "aws:kms")
		}
		http.ServeContent(w, r, "", s.objects[i].at, strings.NewReader(s.objects[i].text))
	}
}

func (s *shelf) list(w http.ResponseWriter, q url.Values) {
	i, _ := s.find(max(q.Get("prefix"), q.Get("continuation-token"), q.Get("start-after")+"\x00"))
	page, more := []byte("<ListBucketResult><EncodingType>url</EncodingType>"), false
	for n, o := range s.objects[i:] {
		if !strings.HasPrefix(o.key, q.Get("prefix")) {
			break
		}
		if more = n == 1000; more {
			page = fmt.Appendf(page, "<NextContinuationToken>%s</NextContinuationToken>", o.key)
			break
		}
		page = fmt.Appendf(page, "<Contents><Key>%s</Key><Size>%d</Size><ETag>%s</ETag>", url.QueryEscape(o.key),
			len(o.text), o.etag())
		page = fmt.Appendf(page, "<LastModified>%s</LastModified></Contents>", o.at.UTC().Format(time.RFC3339))
	}
	page = fmt.Appendf(page, "<IsTruncated>%v</IsTruncated></ListBucketResult>", more)
	_, _ = w.Write(page) // the client may have gone
}
