package bucket

import (
	"context"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// IsGoogle reports whether an answer has come from Google Cloud Storage.
func (b *Bucket) IsGoogle() bool { return b.google.Load() }

// IsR2 reports whether an answer has come from Cloudflare, whose store is R2.
func (b *Bucket) IsR2() bool { return b.r2.Load() }

// addDetection recognizes a store by a header of all its answers, whatever the name of its endpoint is.
// The sink and savepoints both read before their first conditional write, if only in a bucket beside this one.
func (b *Bucket) addDetection(stack *middleware.Stack) error {
	reads := stack.ID() == "GetObject"
	step := func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (
		middleware.DeserializeOutput, middleware.Metadata, error) {
		// Google unpacks an object with Content-Encoding: gzip, and ignores the range, unless the request accepts that.
		// The header is not signed.
		if request, is := in.Request.(*smithyhttp.Request); is && reads && b.IsGoogle() {
			request.Header.Set("Accept-Encoding", "gzip")
		}
		out, metadata, err := next.HandleDeserialize(ctx, in)
		answer, _ := out.RawResponse.(*smithyhttp.Response)
		switch {
		case err != nil || answer == nil:
		case answer.Header.Get("X-Guploader-Uploadid") != "":
			b.google.Store(true)
		case answer.Header.Get("Cf-Ray") != "" || answer.Header.Get("Server") == "cloudflare":
			b.r2.Store(true)
		}
		return out, metadata, err
	}
	return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("askback:Detection", step), middleware.After)
}
