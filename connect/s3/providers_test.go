package s3_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
)

// This file puts the documented rules of providers before a store in memory.

// writeAndRead copies two lines through the bucket.
func writeAndRead(t *testing.T, p *place, c s3.Config) {
	t.Helper()
	top := stream.New("job")
	stream.To(stream.From(top, "in", stream.Slice("a", "b")), "out", s3.Write(c, format.Text(), p.at("copied")))
	start(t, top).says("<nil>")
	top = stream.New("copy")
	lines := stream.From(top, "in", s3.Read(c, format.Text(), p.at("copied")))
	stream.To(lines, "out", s3.Write(c, format.Text(), p.at("out")))
	start(t, top).says("<nil>")
	if got := fmt.Sprint(p.lines()); got != "[a b]" {
		t.Errorf("got %s", got)
	}
}

// A bucket with Object Lock takes no upload without a checksum.
func TestObjectLock(t *testing.T) {
	for variable, header := range map[string]string{"": "Content-MD5", "when_supported": "X-Amz-Checksum-Crc32"} {
		p := inMemory(t)
		t.Setenv("AWS_REQUEST_CHECKSUM_CALCULATION", variable)
		p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			content := must.Get(io.ReadAll(r.Body))
			r.Body = io.NopCloser(bytes.NewReader(content))
			sum, got := md5.Sum(content), r.Header.Get(header)
			wrong := variable == "" && got != base64.StdEncoding.EncodeToString(sum[:])
			if r.Method == http.MethodPut && (got == "" || wrong) {
				s3test.Fail(w, http.StatusBadRequest, "InvalidRequest")
				return
			}
			store.ServeHTTP(w, r)
		})
		writeAndRead(t, p, p.config())
	}
}

// google compares generations and no ETags, refuses mixed headers, and changes Accept-Encoding.
func google() s3test.Fault {
	var mu sync.Mutex
	generations, last := map[string]int{}, 0
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		mu.Lock()
		defer mu.Unlock()
		w.Header().Set("X-Guploader-Uploadid", "id")
		path, signature := r.URL.Path, r.Header.Get("Authorization")
		wanted := r.Header.Get("X-Goog-If-Generation-Match")
		switch {
		case strings.Contains(signature, "accept-encoding"), strings.HasPrefix(signature, "GOOG4") != (wanted != ""):
			s3test.Fail(w, http.StatusForbidden, "SignatureDoesNotMatch")
			return
		case wanted != "" && strings.Contains(fmt.Sprint(r.Header), "X-Amz-"):
			s3test.Fail(w, http.StatusBadRequest, "ExcessHeaderValues")
			return
		case wanted != "" && wanted != fmt.Sprint(generations[path]):
			s3test.Fail(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		case r.Method == http.MethodPut:
			r.Header.Del("If-Match")
			r.Header.Del("If-None-Match")
			last++
			generations[path] = last
		case r.Method == http.MethodDelete:
			delete(generations, path)
		}
		if generations[path] > 0 {
			w.Header().Set("X-Goog-Generation", fmt.Sprint(generations[path]))
		}
		store.ServeHTTP(w, r)
	}
}

func TestGoogle(t *testing.T) {
	p := inMemory(t)
	p.front.Set(google())
	writeAndRead(t, p, p.config())
	p.remove("out/")
	f := newFeed(t, p)
	f.write()
	f.write()
}

// Google unpacks an object with Content-Encoding: gzip, unless the request accepts that.
func TestGoogleObjectWithContentEncoding(t *testing.T) {
	p := inMemory(t)
	p.Put(t, p.bucket, "in/1.log.gz", gzipped("a\nb\n"))
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		w.Header().Set("X-Guploader-Uploadid", "id")
		if !strings.HasSuffix(r.URL.Path, ".gz") || r.Header.Get("Accept-Encoding") == "gzip" {
			store.ServeHTTP(w, r)
			return
		}
		w.(http.Flusher).Flush() // so the answer has no length
		fmt.Fprint(w, "a\nb\n")
	})
	if got, err := readAll(t, s3.Read(p.config(), format.Text(), p.at("in"))); fmt.Sprint(got) != "[a b]" {
		t.Errorf("got %v: %v", got, err)
	}
	// A restored task reads before it has listed.
	b, _, err := bucket.Open(bucket.Config(p.config()), p.at(""))
	must.Do(t, err)
	defer b.Close()
	must.Do(t, must.Get(b.Get(t.Context(), "in/1.log.gz", "", 5)).Close())
}

func TestWatchReadsTheVersionThatReplacesAnUnreadOne(t *testing.T) {
	p := inMemory(t)
	p.Put(t, p.bucket, "in/a", []byte("old\n"))
	replace := sync.OnceFunc(func() { p.Put(t, p.bucket, "in/a", []byte("new\n")) })
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/in/a") {
			replace()
		}
		store.ServeHTTP(w, r)
	})
	var events diary
	r, got := collect(t, s3.Watch(p.config(), format.Text(), p.at("in")).Every(10*time.Millisecond), events.option())
	r.await("the new version", func() bool { return len(got()) > 0 })
	if r.drain(); fmt.Sprint(got()) != "[new]" || strings.Contains(events.String(), "in/a") {
		t.Errorf("got %v, with the events %v", got(), &events)
	}
}

// encrypting is a bucket whose policy demands some headers. It confirms them, and refuses them in other requests.
func encrypting(t *testing.T, want http.Header) s3test.Fault {
	var encrypted sync.Map // by path
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		got := r.Header.Clone()
		maps.DeleteFunc(got, func(name string, _ []string) bool { return !strings.Contains(name, "Encryption") })
		customer := len(want) == 3
		_, hasKey := encrypted.Load(r.URL.Path)
		answer := httptest.NewRecorder()
		store.ServeHTTP(answer, r)
		switch needed := r.Method == http.MethodPut || r.Method == http.MethodGet && customer && hasKey; {
		case answer.Code == http.StatusNotFound:
		case needed && fmt.Sprint(got) != fmt.Sprint(want):
			t.Errorf("%s %s has %v", r.Method, r.URL, got)
		case !needed && len(got) > 0:
			s3test.Fail(w, http.StatusBadRequest, "InvalidRequest")
			return
		}
		if r.Method == http.MethodPut {
			encrypted.Store(r.URL.Path, true)
		}
		maps.Copy(w.Header(), answer.Header())
		maps.Copy(w.Header(), got)
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w) // the client may have gone
	}
}

func TestEncryption(t *testing.T) {
	const sse = "X-Amz-Server-Side-Encryption"
	key := bytes.Repeat([]byte{7}, 32)
	sum, encode := md5.Sum(key), base64.StdEncoding.EncodeToString
	for _, x := range []struct {
		config          s3.Config
		variable, value string
		want            http.Header
	}{
		{s3.Config{Encryption: "AES256"}, "AWS_S3_SSE", "AES256", http.Header{sse: {"AES256"}}},
		{s3.Config{KMSKey: "k"}, "AWS_S3_SSE_KMS_KEY_ID", "k",
			http.Header{sse: {"aws:kms"}, sse + "-Aws-Kms-Key-Id": {"k"}}},
		{s3.Config{CustomerKey: key}, "AWS_S3_SSE_CUSTOMER_KEY", encode(key), http.Header{
			sse + "-Customer-Algorithm": {"AES256"},
			sse + "-Customer-Key":       {encode(key)},
			sse + "-Customer-Key-Md5":   {encode(sum[:])},
		}},
	} {
		t.Run(x.variable, func(t *testing.T) {
			p := inMemory(t)
			p.front.Set(encrypting(t, x.want))
			x.config.Endpoint = p.front.URL
			writeAndRead(t, p, x.config)

			// A job begins to encrypt, and still reads what it has written before.
			f := newFeed(t, inMemory(t))
			f.write()
			t.Setenv(x.variable, x.value)
			f.front.Set(encrypting(t, x.want))
			f.write()
		})
	}
}

// A store that ignores the headers gets no record.
func TestEncryptionIsIgnored(t *testing.T) {
	f := newFeed(t, inMemory(t))
	t.Setenv("AWS_S3_SSE_KMS_KEY_ID", "k")
	var others atomic.Int32
	f.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && !strings.Contains(r.URL.Path, "/probe-") {
			others.Add(1)
		}
		store.ServeHTTP(w, r)
	})
	f.add(1)
	f.start(1, format.Text()).says("does not confirm the encryption")
	if left := f.Keys(t, f.bucket, ""); others.Load() > 0 {
		t.Errorf("the store has got %v", left)
	}
}
