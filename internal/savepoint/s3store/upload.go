package s3store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/savepoint"
)

const (
	// S3 takes 10,000 parts. Their size doubles after each 2,000, which gives 484 GiB.
	firstParts = 8 << 20
	doubleAt   = 2000
	maxParts   = 10_000
	// R2 demands parts of equal size. These give as much.
	equalParts = 50 << 20

	// markName is the metadata by which an upload knows its own object.
	markName = "askback-upload"
	// afterEnd is how long an upload still cleans up once its context has ended.
	afterEnd = 5 * time.Second
)

// An upload is an object that is being written.
type upload struct {
	*store
	ctx       context.Context
	key, mark string

	id          *string // nil until there is more than one part
	checksum    types.ChecksumAlgorithm
	parts       []types.CompletedPart
	next, spare []byte     // the part that is filled, and the one that is sent
	sent        chan error // of the spare part; nil if none is on its way
}

func (s *store) newUpload(ctx context.Context, path string) (*upload, error) {
	key, err := keyOf(path)
	return &upload{store: s, ctx: ctx, key: key, mark: rand.Text()}, err
}

// Probe begins an upload and aborts it, which needs the rights of Create and shows no object.
func (s *store) Probe(ctx context.Context, path string) error {
	late, stop := outlasting(ctx)
	defer stop()
	u, err := s.newUpload(late, path)
	if err == nil {
		err = u.begin()
	}
	if err != nil {
		return err
	}
	return u.abort(late)
}

func (s *store) Create(ctx context.Context, path string, fill func(io.Writer) error) error {
	late, stop := outlasting(ctx)
	defer stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	u, err := s.newUpload(ctx, path)
	if err != nil {
		return err
	}
	if err = fill(u); err == nil {
		err = u.finish(late)
	}
	if err != nil {
		cancel()
		_ = u.await() // err is the cause
		if left := u.abort(late); left != nil {
			return fmt.Errorf("%w; its upload stays open: %v", err, left)
		}
		return err
	}
	if u.id != nil {
		// A begin whose answer was lost has left an upload, which can never complete now.
		_ = s.abortAll(ctx, u.key, func(key, id string) bool { return key == u.key && id != *u.id })
	}
	return nil
}

// outlasting returns a context that ends afterEnd later than ctx.
func outlasting(ctx context.Context) (context.Context, func()) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(afterEnd, cancel) })
	return late, func() { stop(); cancel() }
}

func (u *upload) Write(p []byte) (n int, err error) {
	for n < len(p) {
		size := u.partSize()
		if len(u.next) >= size {
			next := u.send
			if u.id == nil {
				next = u.begin // its answer tells which store this is
			}
			if err := next(); err != nil {
				return n, err
			}
			continue
		}
		more := min(len(p)-n, size-len(u.next))
		u.next, n = append(u.next, p[n:n+more]...), n+more
	}
	return n, nil
}

func (u *upload) partSize() int {
	if u.id != nil && u.bucket.IsR2() {
		return equalParts
	}
	return firstParts << (len(u.parts) / doubleAt)
}

func (u *upload) begin() error {
	return u.do(u.ctx, "write", u.key, func(c *s3.Client) error {
		if c.Options().RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired {
			u.checksum = types.ChecksumAlgorithmCrc32 // the SDK adds one to each part, so the upload must declare it
		}
		out, err := c.CreateMultipartUpload(u.ctx, &s3.CreateMultipartUploadInput{
			Bucket: &u.bucket.Name, Key: &u.key, Metadata: map[string]string{markName: u.mark}, ChecksumAlgorithm: u.checksum})
		if err != nil {
			return err
		}
		if u.id = out.UploadId; u.id == nil {
			return errors.New("the answer names no upload: is the endpoint that of S3?")
		}
		return nil
	})
}

// send waits for the part that is on its way, and sends the next one.
func (u *upload) send() error {
	err := u.await()
	if err == nil && len(u.parts) == maxParts {
		err = errors.New("a savepoint in S3 holds at most 484 GiB: write this one to a disk")
	}
	if err != nil {
		return err
	}
	u.parts = append(u.parts, types.CompletedPart{PartNumber: new(int32(len(u.parts) + 1))})
	part, content, sent := &u.parts[len(u.parts)-1], u.next, make(chan error, 1)
	u.next, u.spare, u.sent = u.spare[:0], content, sent
	go func() {
		sent <- u.do(u.ctx, "write", u.key, func(c *s3.Client) error {
			out, err := c.UploadPart(u.ctx, &s3.UploadPartInput{
				Bucket: &u.bucket.Name, Key: &u.key, UploadId: u.id, PartNumber: part.PartNumber, Body: bytes.NewReader(content), ChecksumAlgorithm: u.checksum})
			if err != nil {
				return err
			}
			if part.ETag = out.ETag; u.checksum != "" {
				part.ChecksumCRC32 = out.ChecksumCRC32
			}
			return nil
		})
	}()
	return nil
}

func (u *upload) await() (err error) {
	if u.sent != nil {
		err, u.sent = <-u.sent, nil
	}
	return err
}

// finish makes the object, unless one has its key.
func (u *upload) finish(late context.Context) error {
	if u.id != nil {
		if err := u.send(); err != nil {
			return err
		}
		if err := u.await(); err != nil {
			return err
		}
	}
	if _, _, err := u.stat(u.ctx, u.key); err == nil { // some stores ignore the condition below
		return savepoint.ErrTaken
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err := u.do(u.ctx, "write", u.key, func(c *s3.Client) (err error) {
		if u.id == nil {
			_, err = c.PutObject(u.ctx, &s3.PutObjectInput{
				Bucket: &u.bucket.Name, Key: &u.key, IfNoneMatch: new(bucket.Absent), Metadata: map[string]string{markName: u.mark}, Body: bytes.NewReader(u.next)})
		} else {
			in := s3.CompleteMultipartUploadInput{Bucket: &u.bucket.Name, Key: &u.key, UploadId: u.id}
			in.MultipartUpload = &types.CompletedMultipartUpload{Parts: u.parts}
			if !u.bucket.IsGoogle() { // which refuses any condition on a multipart upload
				in.IfNoneMatch = new(bucket.Absent)
			}
			_, err = c.CompleteMultipartUpload(u.ctx, &in)
		}
		return err
	})
	if err == nil || errors.Is(err, bucket.ErrNotEncrypted) {
		return err
	}
	// If an answer was lost, the request was repeated, and has failed at its own object.
	switch _, mark, unknown := u.stat(late, u.key); {
	case unknown != nil:
		return err
	case mark != u.mark:
		return savepoint.ErrTaken
	}
	return nil
}

// abort ends the upload, if there is one.
func (u *upload) abort(ctx context.Context) error {
	if u.id == nil {
		return nil
	}
	err := u.do(ctx, "abort the upload of", u.key, func(c *s3.Client) error {
		_, err := c.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &u.bucket.Name, Key: &u.key, UploadId: u.id})
		return err
	})
	if e, is := errors.AsType[*bucket.Error](err); is && e.Code == "NoSuchUpload" {
		return nil
	}
	return err
}
