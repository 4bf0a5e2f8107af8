package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
)

func TestDemo(t *testing.T) {
	var printed strings.Builder
	must.Do(t, demonstrate(t.Context(), &printed))
	want := "\"to sleep, perchance to dream\", the words \"to be the\" count 7\n"
	if !strings.HasSuffix(printed.String(), want) {
		t.Errorf("the demo has printed:\n%s", &printed)
	}
}

// running starts the program for the time of a test, and returns when it answers.
func running(t *testing.T) (*demo, *faults.Controller) {
	d := new(demo)
	must.Do(t, d.serve())
	t.Cleanup(d.end)
	done := make(chan struct{})
	controller, ended := make(chan *faults.Controller, 1), make(chan error)
	go func() {
		_, err := askback.Run(context.Background(), program(d.conn), askback.WithDrain(done, 0),
			faults.Control(func(c *faults.Controller) { controller <- c }))
		ended <- err
	}()
	t.Cleanup(func() {
		close(done)
		must.Do(t, <-ended)
	})
	must.Get(d.count(""))
	return d, <-controller
}

// Each answer is that of a plain map, although tasks are killed while requests are on their way.
func TestAnswersUnderKills(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	d, c := running(t)
	tasks := c.Plan().Tasks

	someWords := func() (words []string) {
		for range 1 + chance.IntN(6) {
			words = append(words, string(rune('a'+chance.IntN(12))))
		}
		return words
	}
	counts, kills := map[string]int{}, 0
	for round := range 60 {
		added, asked, want := someWords(), someWords(), 0
		for _, word := range added {
			counts[word]++
		}
		for _, word := range asked {
			want += counts[word]
		}
		answers := must.Get(d.conn.SubscribeSync(d.conn.NewInbox()))
		must.Do(t, d.conn.Publish("words.add", []byte(strings.Join(added, " "))))
		must.Do(t, d.conn.PublishRequest("words.count", answers.Subject, []byte(strings.Join(asked, " "))))
		if round%4 == 0 && c.Kill(tasks[round/4%len(tasks)].Alias) {
			kills++
		}
		if got := string(must.Get(answers.NextMsg(patience)).Data); got != strconv.Itoa(want) {
			t.Fatalf("round %d: %v count %s, want %d", round, asked, got, want)
		}
	}
	if kills == 0 {
		t.Error("no task was killed")
	}
}

// A client may send many requests with one reply subject, and not wait between them.
func TestRequestsShareAReplySubject(t *testing.T) {
	d, _ := running(t)
	must.Do(t, d.conn.Publish("words.add", []byte("a b c d e f g h")))
	answers := must.Get(d.conn.SubscribeSync(d.conn.NewInbox()))
	var got, want []string
	for i := range 400 {
		words := 1 + i%8
		must.Do(t, d.conn.PublishRequest("words.count", answers.Subject, []byte("a b c d e f g h "[:2*words])))
		want = append(want, strconv.Itoa(words))
	}
	for range want {
		got = append(got, string(must.Get(answers.NextMsg(patience)).Data))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the answers are %v", got)
	}
}
