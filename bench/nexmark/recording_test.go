package nexmark

import (
	"reflect"
	"testing"
)

// The first round is the stream itself. In later ones all is as much newer, and time goes on.
func TestRecording(t *testing.T) {
	const n = 5_000
	r, err := Record(Config{}, n)
	if err != nil {
		t.Fatal(err)
	}
	p, g := r.Play(), generator(t, Config{})
	if got, want := p.Events(0, n), g.Events(n, 2*n); !reflect.DeepEqual(got, want) {
		t.Error("the first round is not the stream")
	}
	for place := int64(0); place < n; place++ {
		got, want := p.Event(place+3*n).Clone(), g.Event(place+4*n)
		if got.Time != want.Time || r.PlaceAt(got.Time) > place+3*n || r.Time(r.PlaceAt(got.Time)) != got.Time {
			t.Fatalf("place %d is %+v, want %+v", place+3*n, got, want)
		}
		switch {
		case want.Person != nil && got.Person.ID != want.Person.ID,
			want.Auction != nil && (got.Auction.ID != want.Auction.ID || got.Auction.Expires <= got.Time || got.Auction.Seller > (place+4*n)/epoch+FirstPerson+lead),
			want.Bid != nil && (got.Bid.Time != want.Time || got.Bid.Auction > lastAuction((place+4*n))+FirstAuction+lead):
			t.Fatalf("place %d is %+v, want one like %+v", place+3*n, got, want)
		}
	}
}

func TestRecordingRefused(t *testing.T) {
	if _, err := Record(Config{}, 1_000); err == nil {
		t.Error("a recording of 1,000 events is made")
	}
	if _, err := Record(Config{Disorder: 7}, 5_000); err == nil {
		t.Error("a recording in disorder is made")
	}
}

func BenchmarkPlay(b *testing.B) {
	r, err := Record(Config{}, 100_000)
	if err != nil {
		b.Fatal(err)
	}
	p := r.Play()
	for i := range int64(b.N) {
		p.Event(i)
	}
}
