package jobdir

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

const scrubPath = "/scrub"

// HandleScrub has mux answer Job.Scrub. The job calls answer once. It may do so after Serve has stopped, since a scrub
// ends with that.
func HandleScrub(mux *http.ServeMux, scrub func(answer func(error))) {
	mux.HandleFunc("POST "+scrubPath, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, maxFrame)) // unread bytes would reset the connection
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		scrub(func(err error) {
			status, text := http.StatusOK, "{}"
			if err != nil {
				status, text = http.StatusConflict, err.Error()
			}
			answer := http.Response{StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Close: true}
			answer.Body, answer.ContentLength = io.NopCloser(strings.NewReader(text)), int64(len(text))
			_ = conn.SetWriteDeadline(time.Now().Add(patience))
			_ = answer.Write(conn) // a client that has gone needs no answer
			_ = conn.Close()
		})
	})
}

// Scrub has a job that runs remove from its directory all but the state that it has now, and returns when it has.
// The end of ctx does not end the scrub.
func (j *Job) Scrub(ctx context.Context) error {
	if j.Client == nil {
		return errors.New("its job does not run: start it, and ask again")
	}
	return asked{j.Client}.post(ctx, scrubPath, nil, &struct{}{})
}
