package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// An Object is a key with one content.
type Object struct {
	Key      string
	Size     int64
	ETag     string // changes with the content
	Modified time.Time
}

// List yields the objects whose keys begin with a prefix, page by page. An error ends it.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for pages := b.Pager(prefix); !pages.Done; {
			page, err := pages.Next(ctx)
			if err != nil {
				yield(Object{}, err)
				return
			}
			for _, o := range page {
				if !yield(o, nil) {
					return
				}
			}
		}
	}
}

// Absent is the condition of Put that no object has the key.
const Absent = "*"

// Put writes an object of up to 5 GiB, whole or not at all, and returns its version. The condition is
// Absent, the version that it replaces, or "" for none. A version is the ETag, except at Google; see versionOf.
//
// A request whose answer is lost is repeated. So the object that fails a condition may be this very one.
func (b *Bucket) Put(ctx context.Context, key, condition string, content io.ReaderAt, size int64) (
	etag string, err error) {
	in := s3.PutObjectInput{Bucket: &b.Name, Key: &key, ContentLength: &size}
	if condition == Absent {
		in.IfNoneMatch = &condition
	} else if condition != "" {
		in.IfMatch = &condition
	}
	err = b.Do(ctx, "write", key, func(c *s3.Client) error {
		in.Body = io.NewSectionReader(content, 0, size)
		out, err := c.PutObject(ctx, &in)
		if err == nil {
			if etag = aws.ToString(out.ETag); etag == "" {
				err = errors.New("the answer has no ETag: is the endpoint that of S3?")
			}
			etag = versionOf(etag, out.ResultMetadata)
		}
		return err
	})
	return etag, err
}

// Delete removes an object, if it is there.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	err := b.Do(ctx, "remove", key, func(c *s3.Client) error {
		_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.Name, Key: &key})
		return err
	})
	if Missing(err) {
		return nil
	}
	return err
}

// A Reader reads one content of an object. After a broken connection it goes on where it was, if
// that connection has brought anything. Its errors are io.EOF or an *Error.
type Reader struct {
	Object
	Version string // for the condition of a Put

	of     *Bucket
	ctx    context.Context
	at     int64
	opened int64 // where body began
	body   io.ReadCloser
}

// Get reads an object from an offset before its end, or from 0. Unless etag is "", the error for any other content is Changed.
func (b *Bucket) Get(ctx context.Context, key, etag string, from int64) (*Reader, error) {
	r := &Reader{Object: Object{Key: key, ETag: etag}, of: b, ctx: ctx, at: from}
	return r, r.open()
}

func (r *Reader) open() error {
	in := s3.GetObjectInput{Bucket: &r.of.Name, Key: &r.Key}
	if r.ETag != "" {
		in.IfMatch = new(r.ETag)
	}
	if r.at > 0 {
		in.Range = new(fmt.Sprintf("bytes=%d-", r.at))
	}
	return r.of.Do(r.ctx, "read", r.Key, func(c *s3.Client) error {
		known := r.of.IsGoogle()
		out, err := c.GetObject(r.ctx, &in)
		if !known && r.of.IsGoogle() { // the request has lacked Accept-Encoding, so the object may have been unpacked
			if err == nil {
				out.Body.Close()
			}
			out, err = c.GetObject(r.ctx, &in)
		}
		if err != nil {
			return err
		}
		if out.ContentLength == nil || r.at > 0 && out.ContentRange == nil {
			out.Body.Close()
			return errors.New("the answer has no length, or is not the range that was asked for: does a proxy change it?")
		}
		r.body, r.opened = out.Body, r.at
		r.Size, r.ETag, r.Modified = r.at+*out.ContentLength, aws.ToString(out.ETag), aws.ToTime(out.LastModified)
		r.Version = versionOf(r.ETag, out.ResultMetadata)
		return nil
	})
}

func (r *Reader) Read(p []byte) (int, error) {
	for r.at < r.Size {
		if r.body == nil {
			if err := r.open(); err != nil {
				return 0, err
			}
		}
		n, err := r.body.Read(p)
		if r.at += int64(n); err != nil {
			r.Close()
		}
		if r.at == r.Size && err != nil && err != io.EOF { // the SDK's checksum differs
			r.at -= int64(n)
			return 0, &Error{text: fmt.Sprintf("read %s: %v", r.of.Address(r.Key), err)}
		}
		if n > 0 || err == nil {
			return n, nil
		}
		if r.at == r.opened { // no cause: a decompressor would take io.ErrUnexpectedEOF for damage
			return 0, &Error{text: fmt.Sprintf("read %s: the answer breaks off at byte %d: %v", r.of.Address(r.Key), r.at, err)}
		}
	}
	return 0, io.EOF
}

// Close ends the request.
func (r *Reader) Close() (err error) {
	if r.body != nil {
		err, r.body = r.body.Close(), nil
	}
	return err
}
