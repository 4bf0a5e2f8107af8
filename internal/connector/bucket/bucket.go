// Package bucket reaches a bucket of S3, or of a store like it, for the connector and for savepoints.
//
// The SDK repeats a request that is throttled or fails on its way. Whatever is left is an Error, and
// the caller decides when to try again.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"
)

// Scheme begins an address.
const Scheme = "s3://"

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// Parse splits s3://bucket/key. The key is taken as it stands, without escapes, and may be empty.
func Parse(address string) (name, key string, err error) {
	rest, is := strings.CutPrefix(address, Scheme)
	name, key, _ = strings.Cut(rest, "/")
	switch {
	case strings.Contains(name, "@") || strings.Contains(name, ":") && is: // not shown: it may hold a secret
		return "", "", errors.New("an address of S3 is s3://bucket/key, without credentials or host: set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL")
	case !is || !validName.MatchString(name) || !utf8.ValidString(key):
		return "", "", fmt.Errorf("%q is no address of S3: write s3://bucket/key", address)
	case strings.HasSuffix(name, "--x-s3"):
		return "", "", fmt.Errorf("%s is a directory bucket, whose listings have no order and take only whole folders: use a general purpose bucket", name)
	}
	return name, key, nil
}

// A Config overrides what the SDK finds in the environment and in its files. It is that of package s3.
type Config struct {
	Endpoint    string
	Region      string
	Credentials aws.CredentialsProvider
	Client      func(*s3.Options)
	Encryption  string
	KMSKey      string
	CustomerKey []byte
}

// A Bucket may be used from several goroutines.
type Bucket struct {
	Name string

	config Config
	google *atomic.Bool // an answer has come from Google Cloud Storage, for this bucket or one beside it
	r2     atomic.Bool  // one has come from Cloudflare
	mu     sync.Mutex
	client *s3.Client // nil until it is needed, and after its credentials were refused
	http   *http.Client
}

// Open returns the bucket and the key of an address. It does no I/O.
func Open(c Config, address string) (b *Bucket, key string, err error) {
	name, key, err := Parse(address)
	if err == nil && c.Endpoint != "" {
		err = checkEndpoint(c.Endpoint)
	}
	if err == nil {
		err = c.resolveEncryption()
	}
	return &Bucket{Name: name, config: c, google: new(atomic.Bool)}, key, err
}

// Beside returns another bucket of the same store, which the caller must close.
func (b *Bucket) Beside(name string) *Bucket {
	return &Bucket{Name: name, config: b.config, google: b.google}
}

func checkEndpoint(endpoint string) error {
	if u, err := url.Parse(endpoint); err != nil || u.User != nil || u.RawQuery != "" || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("the endpoint of S3 must be https://host:port, or http://host:port, without credentials") // not shown: it may hold a secret
	}
	return nil
}

// Address returns that of a key.
func (b *Bucket) Address(key string) string { return Scheme + b.Name + "/" + key }

// Close closes the connections that are not in use.
func (b *Bucket) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.http != nil {
		b.http.CloseIdleConnections()
	}
	return nil
}

// Do makes requests, and returns their error as an *Error. Verb is what they do to the key.
//
// Credentials that are refused are looked for anew, once in this call and again in each later one.
// The SDK renews those of a role by itself, but reads a file of them only once.
func (b *Bucket) Do(ctx context.Context, verb, key string, requests func(*s3.Client) error) error {
	for again := true; ; again = false {
		client, err := b.connect(ctx)
		if err == nil {
			err = requests(client)
		}
		if err == nil {
			return nil
		}
		e := describe(verb+" "+b.Address(key), err)
		if !e.Refused() {
			return e
		}
		b.mu.Lock()
		if b.client == client {
			b.client = nil
		}
		if b.mu.Unlock(); !again {
			return e
		}
	}
}

func (b *Bucket) connect(ctx context.Context) (*s3.Client, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client != nil {
		return b.client, nil
	}
	if cache, is := b.config.Credentials.(*aws.CredentialsCache); is && b.http != nil {
		cache.Invalidate()
	}
	found, err := config.LoadDefaultConfig(ctx, config.WithRegion(b.config.Region), config.WithCredentialsProvider(b.config.Credentials),
		config.WithHTTPClient(awshttp.NewBuildableClient().WithTimeout(stalledAfter)), config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, err
	}
	if b.http == nil {
		b.http = watchedClient(found.HTTPClient)
	}
	found.HTTPClient = b.http
	found.Retryer = func() aws.Retryer {
		// The default quota would turn the first requests after an outage away.
		return retry.NewStandard(func(o *retry.StandardOptions) {
			o.RateLimiter, o.MaxBackoff = ratelimit.None, longestBackoff
			o.Backoff = backoff{retry.NewExponentialJitterBackoff(longestBackoff)}
			// Two conditional writes at once conflict, and other stores throttle with 429.
			o.Retryables = append(o.Retryables, retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusConflict: {}, http.StatusTooManyRequests: {}}})
		})
	}
	client := s3.NewFromConfig(found, func(o *s3.Options) {
		if endpoint := cmp.Or(b.config.Endpoint, aws.ToString(o.BaseEndpoint)); endpoint != "" {
			err = checkEndpoint(endpoint)
			o.BaseEndpoint, o.UsePathStyle, o.Region = &endpoint, true, cmp.Or(o.Region, "us-east-1")
			limitChecksums(o, found.ConfigSources)
		}
		o.HTTPSignerV4 = signer{o.HTTPSignerV4, b.google}
		o.APIOptions = append(o.APIOptions, b.config.addEncryption, b.addDetection)
		if b.config.Client != nil {
			b.config.Client(o)
		}
		if o.RequestChecksumCalculation == aws.RequestChecksumCalculationWhenRequired {
			o.APIOptions = append(o.APIOptions, addContentMD5)
		}
		if o.Region == "" {
			err = errors.New("no region is set: set AWS_REGION, or AWS_ENDPOINT_URL for a store other than Amazon's")
		}
	})
	if err == nil {
		b.client = client
	}
	return client, err
}

const longestBackoff = 2 * time.Second

// A backoff waits for at least a second after status 429. Google Cloud Storage and Cloudflare R2 take one write
// a second for each key, and answer a faster one so.
type backoff struct{ retry.BackoffDelayer }

func (b backoff) BackoffDelay(attempt int, err error) (time.Duration, error) {
	if describe("", err).Status == http.StatusTooManyRequests {
		return time.Second + rand.N(time.Duration(attempt)*100*time.Millisecond+1), nil
	}
	return b.BackoffDelayer.BackoffDelay(attempt, err)
}

// stalledAfter ends a request for which no byte has moved. A large object may take any time.
const stalledAfter = time.Minute

// watchedClient returns a client with the SDK's transport, and so with the certificates of AWS_CA_BUNDLE.
func watchedClient(of aws.HTTPClient) *http.Client {
	built, is := of.(*awshttp.BuildableClient)
	if !is {
		built = awshttp.NewBuildableClient()
	}
	transport, dialer := built.GetTransport(), built.GetDialer()
	transport.MaxIdleConnsPerHost = 32 // the sink has up to 17 requests open
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn}, nil
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(stalledAfter)) // it fails only if Read will
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(stalledAfter)) // also of the Read that waits for the answer
	return c.Conn.Write(p)
}
