package bucket

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Head describes an object. The error for one that is not there is Missing.
func (b *Bucket) Head(ctx context.Context, key string) (o Object, err error) {
	err = b.Do(ctx, "look at", key, func(c *s3.Client) error {
		out, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.Name, Key: &key})
		if err == nil {
			o = Object{key, aws.ToInt64(out.ContentLength), aws.ToString(out.ETag), aws.ToTime(out.LastModified)}
		}
		return err
	})
	return o, err
}

// HasOpaqueETag reports whether an object is under SSE-KMS or SSE-C, where equal contents get different ETags.
func (b *Bucket) HasOpaqueETag(ctx context.Context, key string) (opaque bool, err error) {
	err = b.Do(ctx, "look at", key, func(c *s3.Client) error {
		out, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.Name, Key: &key})
		if err == nil {
			opaque = strings.HasPrefix(string(out.ServerSideEncryption), "aws:kms") || out.SSECustomerAlgorithm != nil
		}
		return err
	})
	return opaque, err
}

// Copy has the store copy an object of up to 5 GiB from a bucket. The error for another ETag is Changed.
func (b *Bucket) Copy(ctx context.Context, key string, from *Bucket, o Object) error {
	names := strings.Split(from.Name+"/"+o.Key, "/")
	for i, name := range names {
		names[i] = strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
	}
	in := s3.CopyObjectInput{Bucket: &b.Name, Key: &key, CopySourceIfMatch: &o.ETag}
	in.CopySource = new(strings.Join(names, "/"))
	return b.Do(ctx, "copy "+from.Address(o.Key)+" to", key, func(c *s3.Client) error {
		_, err := c.CopyObject(ctx, &in)
		return err
	})
}

// DeleteIfMatch removes an object unless it has another ETag; that error is Changed. Some stores ignore the condition,
// and it is left out for those that refuse it, so the caller looks at the object first.
func (b *Bucket) DeleteIfMatch(ctx context.Context, key, etag string) error {
	err := b.Do(ctx, "remove", key, func(c *s3.Client) error {
		_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.Name, Key: &key, IfMatch: &etag})
		return err
	})
	e, is := errors.AsType[*Error](err)
	if Unsupported(err) || is && e.Status == http.StatusBadRequest {
		return b.Delete(ctx, key)
	}
	return err
}
