package s3store_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/placetest"
	"github.com/askback/askback/internal/savepoint/s3store"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
)

func init() { savepoint.Register("s3", s3store.Open) }

const twoParts = 9 << 20

// kindOf names a request of an upload.
func kindOf(r *http.Request) string {
	switch q := r.URL.Query(); {
	case r.Method == http.MethodPost && q.Has("uploads"):
		return "begin"
	case r.Method == http.MethodPost:
		return "complete"
	case r.Method == http.MethodPut && q.Has("partNumber"):
		return "part"
	}
	return r.Method
}

// first applies a fault to the first n requests of a kind, and counts all of that kind.
func first(n int32, kind string, seen *atomic.Int32, fault s3test.Fault) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if kindOf(r) == kind && seen.Add(1) <= n {
			fault(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}
}

func failing(status int, code string) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		s3test.Fail(w, status, code)
	}
}

// A schedule refuses a folder whose backups a store might take, and not list.
func TestOddFolders(t *testing.T) {
	for key, odd := range map[string]bool{
		"//a": true, "/a//b": true, "/a//": true, "//": true, "/./a": true, "/a/../b": true, "/a/.": true, `/a\b`: true,
		"": false, "/": false, "/a/": false, "/a/b": false, "/.a/b../...": false,
	} {
		err := (&savepoint.Schedule{Dir: "s3://backups" + key}).MakeDir()
		if (err != nil) != odd || odd && !strings.Contains(err.Error(), "some stores rewrite") {
			t.Errorf("%q: %v", key, err)
		}
	}
}

// Google refuses a condition on a multipart upload, and R2 parts of different sizes.
func TestMultipartRulesOfProviders(t *testing.T) {
	for header, want := range map[string]string{"X-Guploader-Uploadid": "[8 1]", "Cf-Ray": "[9]"} {
		var mebibytes []int64
		front := s3test.InMemory(t).Front(t)
		s3test.Setenv(t, front.URL)
		front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			w.Header().Set(header, "1")
			switch kindOf(r) {
			case "begin":
				fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
			case "part":
				mebibytes = append(mebibytes, must.Get(io.Copy(io.Discard, r.Body))>>20)
			case "complete":
				if conditional := r.Header.Get("If-None-Match") != ""; conditional != (header == "Cf-Ray") {
					t.Errorf("%s: the upload has a condition: %t", header, conditional)
				}
				fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
			default:
				store.ServeHTTP(w, r)
			}
		})
		p := must.Get(s3store.Open("s3://b/dir"))
		must.Do(t, p.Create(t.Context(), "s3://b/dir/f", placetest.Fill(placetest.Content(twoParts))))
		must.Do(t, p.Close())
		if fmt.Sprint(mebibytes) != want {
			t.Errorf("%s: parts of %v MiB, want %s", header, mebibytes, want)
		}
	}
}

func TestStore(t *testing.T) {
	suite.System(t)
	store := s3test.Start(t)
	name := store.NewBucket(t)
	front := store.Front(t)
	s3test.Setenv(t, front.URL)
	dirs := 0
	newDir := func(*testing.T) string { dirs++; return fmt.Sprintf("s3://%s/backups/%d", name, dirs) }
	keyOf := func(path string) string { _, key, _ := bucket.Parse(path); return key }
	abandon := func(t *testing.T, dir, file string) {
		must.Get(store.Client.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &name, Key: new(keyOf(dir) + "/" + file)}))
	}
	unfinished := func(t *testing.T, _ string) int { return len(store.Uploads(t, name)) }
	placetest.Suite{Dir: newDir, Abandon: abandon, Unfinished: unfinished, Large: 17 << 20}.Run(t)

	run := func(title string, f func(t *testing.T, p savepoint.Place, dir string)) {
		t.Run(title, func(t *testing.T) {
			dir := newDir(t)
			p := must.Get(s3store.Open(dir))
			defer p.Close()
			defer front.Set(nil)
			if f(t, p, dir); unfinished(t, dir) > 0 {
				t.Errorf("uploads are open: %q", store.Uploads(t, name))
			}
		})
	}
	for _, c := range []struct {
		title, kind string
		size        int
		times       int32
		fault       s3test.Fault
	}{
		{"lost answer", "PUT", 100, 1, s3test.LoseAnswer},
		{"lost answer", "begin", twoParts, 1, s3test.LoseAnswer},
		{"lost answer", "part", twoParts, 1, s3test.LoseAnswer},
		{"lost answer", "complete", twoParts, 1, s3test.LoseAnswer},
		{"throttled", "part", twoParts, 3, failing(503, "SlowDown")},
		{"expired", "part", twoParts, 1, failing(400, "ExpiredToken")},
	} {
		run(c.title+"/"+c.kind, func(t *testing.T, p savepoint.Place, dir string) {
			var seen atomic.Int32
			content := placetest.Content(c.size)
			front.Set(first(c.times, c.kind, &seen, c.fault))
			must.Do(t, p.Create(t.Context(), dir+"/f", placetest.Fill(content)))
			if placetest.Holds(t, p, dir+"/f", content); seen.Load() <= c.times {
				t.Error("the request was not repeated")
			}
		})
	}
	for kind, size := range map[string]int{"PUT": 100, "complete": twoParts} {
		run("another writer is just before the "+kind, func(t *testing.T, p savepoint.Place, dir string) {
			front.Set(first(1, kind, new(atomic.Int32), func(w http.ResponseWriter, r *http.Request, to http.Handler) {
				store.Put(t, name, keyOf(dir)+"/f", []byte("theirs"))
				to.ServeHTTP(w, r)
			}))
			if err := p.Create(t.Context(), dir+"/f", placetest.Fill(placetest.Content(size))); !errors.Is(err, savepoint.ErrTaken) {
				t.Errorf("got %v", err)
			}
			placetest.Holds(t, p, dir+"/f", []byte("theirs"))
		})
	}
	run("a refused part", func(t *testing.T, p savepoint.Place, dir string) {
		front.Set(first(100, "part", new(atomic.Int32), failing(403, "AccessDenied")))
		err := p.Create(t.Context(), dir+"/f", placetest.Fill(placetest.Content(twoParts)))
		if keys := store.Keys(t, name, keyOf(dir)+"/"); !strings.Contains(fmt.Sprint(err), "AccessDenied") || len(keys) > 0 {
			t.Errorf("got %v, and %q", err, keys)
		}
	})
	run("a download that breaks", func(t *testing.T, _ savepoint.Place, dir string) {
		f := savepoint.File(dir + "/f")
		must.Get(f.Write(t.Context(), placetest.Small("words", "one")))
		var meanwhile atomic.Pointer[func()]
		front.Set(func(w http.ResponseWriter, r *http.Request, to http.Handler) { // 50 bytes at a time
			answer := httptest.NewRecorder()
			to.ServeHTTP(answer, r)
			for name, values := range answer.Header() {
				w.Header()[name] = values
			}
			w.WriteHeader(answer.Code)
			if answer.Code >= 300 || answer.Body.Len() <= 50 {
				_, _ = w.Write(answer.Body.Bytes())
				return
			}
			if do := meanwhile.Load(); do != nil {
				(*do)()
			}
			_, _ = w.Write(answer.Body.Next(50))
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		})
		if m, err := f.Check(t.Context()); err != nil || m.History != "one" {
			t.Fatal(m, err)
		}
		meanwhile.Store(new(sync.OnceFunc(func() { store.Put(t, name, keyOf(string(f)), placetest.Content(1000)) })))
		if _, err := f.Check(t.Context()); !bucket.Changed(err) || errors.Is(err, savepoint.ErrDamaged) {
			t.Errorf("an object that is replaced meanwhile: %v", err)
		}
	})
	run("only the folder itself", func(t *testing.T, p savepoint.Place, dir string) {
		for _, key := range []string{"/a-1", "/a-deeper/a-2", "0/a-3"} {
			store.Put(t, name, keyOf(dir)+key, []byte("x"))
		}
		if names := must.Get(p.List(t.Context(), dir, "a-")); fmt.Sprint(names) != "[a-1]" {
			t.Error(names)
		}
	})
	run("pages of open uploads", func(t *testing.T, p savepoint.Place, dir string) {
		abandon(t, dir, "f")
		front.Set(func(w http.ResponseWriter, r *http.Request, to http.Handler) {
			if q := r.URL.Query(); q.Has("uploads") && q.Get("upload-id-marker") == "" {
				fmt.Fprint(w, "<ListMultipartUploadsResult><IsTruncated>true</IsTruncated><NextUploadIdMarker>0</NextUploadIdMarker></ListMultipartUploadsResult>")
			} else {
				to.ServeHTTP(w, r)
			}
		})
		must.Do(t, p.Sweep(t.Context(), dir, func(string) bool { return true }))
	})
	run("wrong addresses", func(t *testing.T, _ savepoint.Place, dir string) {
		for address, want := range map[string]string{"s3://" + name: "names no object", dir + "/": "names no object", "s3:/" + name + "/f": "no address of S3"} {
			if err := savepoint.File(address).Writable(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: %v", address, err)
			}
		}
		_, read := savepoint.File("s3://missing/f").Check(t.Context())
		_, listed := (&savepoint.Schedule{Dir: "s3://missing", Name: "words"}).Files(t.Context())
		for _, err := range []error{read, listed} {
			if !strings.Contains(fmt.Sprint(err), "NoSuchBucket") || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a missing bucket: %v", err)
			}
		}
	})
}
