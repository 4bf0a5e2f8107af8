package bucket

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/smithy-go/middleware"
)

// This file makes conditional writes work on Google Cloud Storage. That store ignores If-Match and If-None-Match on
// a PUT, and compares the object's generation with the header X-Goog-If-Generation-Match instead. It refuses a request
// that has both X-Goog- and X-Amz- headers. So such a request gets Google's names for all of them, and Google's
// variant of the signature.

// generationMark begins a version that is a generation.
const generationMark = "generation="

// versionOf returns what the condition of a Put must name to replace the object of an answer.
func versionOf(etag string, answer middleware.Metadata) string {
	if generation := answerHeaders(answer).Get("X-Goog-Generation"); generation != "" {
		return generationMark + generation
	}
	return etag
}

// wantedGeneration returns the generation that a write is to replace: "0" for none, and "" if it has no such condition.
func wantedGeneration(r *http.Request) string {
	generation, named := strings.CutPrefix(r.Header.Get("If-Match"), generationMark)
	switch {
	case r.Method != http.MethodPut:
	case named:
		return generation
	case r.Header.Get("If-None-Match") == Absent:
		return "0"
	}
	return ""
}

func translateForGoogle(r *http.Request, generation string) {
	r.Header.Del("If-Match")
	r.Header.Del("If-None-Match")
	r.Header.Set("X-Goog-If-Generation-Match", generation)
	for name, values := range maps.Clone(r.Header) {
		if rest, is := strings.CutPrefix(http.CanonicalHeaderKey(name), "X-Amz-"); is {
			delete(r.Header, name)
			r.Header["X-Goog-"+rest] = values
		}
	}
}

// signForGoogle signs the host, the checksum and Google's own headers by GOOG4-HMAC-SHA256.
func signForGoogle(r *http.Request, keys aws.Credentials, payloadHash string, at time.Time) {
	const algorithm = "GOOG4-HMAC-SHA256"
	stamp := at.UTC().Format("20060102T150405Z")
	r.Header.Set("X-Goog-Date", stamp)
	signed := map[string]string{"host": cmp.Or(r.Host, r.URL.Host)}
	for name, values := range r.Header {
		name = strings.ToLower(name)
		if strings.HasPrefix(name, "x-goog-") || name == "content-md5" || name == "content-type" {
			signed[name] = strings.Join(strings.Fields(strings.Join(values, ",")), " ")
		}
	}
	names := slices.Sorted(maps.Keys(signed))
	list := strings.Join(names, ";")

	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	lines := []string{r.Method, r.URL.EscapedPath(), query}
	for _, name := range names {
		lines = append(lines, name+":"+signed[name])
	}
	lines = append(lines, "", list, payloadHash)
	digest := sha256.Sum256([]byte(strings.Join(lines, "\n")))

	scope := stamp[:8] + "/auto/storage/goog4_request"
	key := []byte("GOOG4" + keys.SecretAccessKey)
	for part := range strings.SplitSeq(scope, "/") {
		key = keyedHash(key, part)
	}
	signature := keyedHash(key, fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, stamp, scope, digest))
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		algorithm, keys.AccessKeyID, scope, list, signature))
}

func keyedHash(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
