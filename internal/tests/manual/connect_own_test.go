package manual_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

type FeedAPI struct{ URL, Token string }

func (a FeedAPI) call(ctx context.Context, method, path string, body []byte, answer any) error {
	req, err := http.NewRequestWithContext(ctx, method, a.URL+path, bytes.NewReader(body))
	if err != nil {
		return bolt.Permanent(err)
	}
	req.Header.Set("Authorization", "Bearer "+a.Token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return bolt.Outage(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return bolt.Outage(json.NewDecoder(resp.Body).Decode(answer)) // nil stays nil
	}
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, 500))
	err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, bytes.TrimSpace(reason))
	if code := resp.StatusCode; code >= 500 || code == http.StatusTooManyRequests || code == http.StatusConflict {
		return bolt.Outage(err)
	}
	return bolt.Permanent(err)
}

// FeedSource reads all feeds from their start, and follows them.
func FeedSource[T any](api FeedAPI, f format.Format[T]) stream.Source[T] {
	return connect.NewSource(func(bolt.Task) (connect.Input[T, feedPosition], error) {
		_, err := f.NewDecoder()
		return feedInput[T]{api, f}, err
	})
}

type feedPosition struct {
	ID   string // of the feed: one that is made anew has another
	Next int64
}

func (p feedPosition) At() int64 { return p.Next }

type feedInput[T any] struct {
	api    FeedAPI
	format format.Format[T]
}

func (in feedInput[T]) List(ctx context.Context, _ connect.Known[feedPosition]) (connect.Listing[feedPosition], error) {
	var feeds []struct {
		Name, ID   string
		First, End int64
	}
	var l connect.Listing[feedPosition]
	err := in.api.call(ctx, "GET", "/feeds", nil, &feeds)
	for _, f := range feeds {
		p := connect.Partition[feedPosition]{Name: f.Name, Start: feedPosition{f.ID, f.First}, End: f.End}
		l.Partitions = append(l.Partitions, p)
	}
	return l, err
}

func (in feedInput[T]) Open(_ context.Context, feed string, at feedPosition) (connect.Reader[T, feedPosition], error) {
	decoder, err := in.format.NewDecoder()
	return &feedReader[T]{in.api, decoder, feed, at}, err
}

type feedReader[T any] struct {
	api     FeedAPI
	decoder format.Decoder[T]
	feed    string
	at      feedPosition
}

func (r *feedReader[T]) Read(ctx context.Context, into *connect.Batch[T, feedPosition]) error {
	var page struct {
		ID      string
		Records []string
	}
	limit, _ := into.Room()
	path := fmt.Sprintf("/feeds/%s?from=%d&limit=%d", url.PathEscape(r.feed), r.at.Next, limit)
	if err := r.api.call(ctx, "GET", path, nil, &page); err != nil {
		return err
	}
	if page.ID != r.at.ID {
		return bolt.Permanent(fmt.Errorf("feed %s was made anew: restore it, or start afresh", r.feed))
	}
	for _, record := range page.Records {
		var v T
		err := r.decoder.Decode(ctx, []byte(record), &v)
		if bolt.IsOutage(err) || bolt.IsPermanent(err) { // such as of a schema registry
			return err
		}
		where := connect.Place{Prefix: r.feed + ":", Number: r.at.Next}
		if r.at.Next++; err != nil {
			into.Reject(where.String(), []byte(record), err, r.at)
		} else {
			into.AddRecord(where, []byte(record), v, r.at)
		}
	}
	return nil
}

// FeedSink appends each value to a feed, exactly once.
func FeedSink[T any](api FeedAPI, feed string, f format.Format[T]) stream.Sink[T] {
	return connect.NewSink(func(task bolt.Task) (connect.Output[T, string], error) {
		encoder, err := f.NewEncoder()
		path := "/feeds/" + url.PathEscape(feed) + "/writers/" + url.PathEscape(task.Topology+" "+task.Alias.String())
		return &feedOutput[T]{api: api, path: path, encoder: encoder}, err
	}, connect.SinkOptions{MaxRecords: 1000})
}

type feedOutput[T any] struct {
	api     FeedAPI
	path    string
	encoder format.Encoder[T]
	epoch   int64
}

func (o *feedOutput[T]) Claim(ctx context.Context) (string, error) {
	var writer struct {
		Epoch    int64
		Position string
	}
	err := o.api.call(ctx, "POST", o.path+"/claim", nil, &writer)
	o.epoch = writer.Epoch
	return writer.Position, err
}

func (o *feedOutput[T]) Encode(ctx context.Context, v T) (string, error) {
	record, err := o.encoder.Append(ctx, nil, &v)
	if err == nil && !utf8.Valid(record) {
		err = errors.New("the record is not UTF-8, and a feed holds only text")
	}
	return string(record), err
}

func (o *feedOutput[T]) Commit(ctx context.Context, records []string, position string) error {
	body, err := json.Marshal(map[string]any{"epoch": o.epoch, "records": records, "position": position})
	if err != nil {
		return err
	}
	return o.api.call(ctx, "POST", o.path+"/commit", body, new(struct{}))
}

func TestOwnConnector(t *testing.T) {
	suite.System(t)
	t.Parallel()
	outside := func(t *testing.T) connecttest.Outside {
		s := startFeedService(t) // the real service or a fake, empty, until t ends
		return connecttest.Outside{
			Address: s.URL + " " + s.Token,
			Append: func(partition int, records []string) {
				for _, r := range records {
					s.Add(fmt.Sprint("feed", partition), `"`+r+`"`)
				}
			},
			AppendBad: func(partition int) { s.Add(fmt.Sprint("feed", partition), "no JSON") },
			Read:      func() []string { return s.Strings("out") },
			Down:      s.Pause,
			Up:        s.Resume,
			BadLogin:  func() (string, string) { return s.URL + " wrong-token", "wrong-token" },
			Damage:    map[string]func(){"removed": s.RemoveFeeds, "made anew": s.RecreateFeeds},
		}
	}
	api := func(address string) FeedAPI {
		base, token, _ := strings.Cut(address, " ")
		return FeedAPI{base, token}
	}
	t.Run("source", connecttest.Source[string]{
		New: outside,
		Open: func(_ *testing.T, address string) stream.Source[string] {
			return FeedSource(api(address), format.JSON[string]())
		},
		Text: func(v string) string { return v },
		Live: true,
	}.Test)
	t.Run("sink", connecttest.Sink[string]{
		New: outside,
		Open: func(_ *testing.T, address string) stream.Sink[string] {
			return FeedSink(api(address), "out", format.JSON[string]())
		},
		Value:   func(record string) string { return record },
		Ordered: true,
	}.Test)
}
