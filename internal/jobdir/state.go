package jobdir

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/askback/askback/internal/inspect"
)

// Requests and answers are JSON. A failure is a text, with the status 409.
const (
	operatorsPath = "/operators"
	statePath     = "/state"
)

// HandleState has mux answer Job.State.
func HandleState(mux *http.ServeMux, tasks inspect.Tasks) {
	answer := func(w http.ResponseWriter, v any, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		_ = json.NewEncoder(w).Encode(v) // a client that has gone needs no answer
	}
	mux.HandleFunc("POST "+operatorsPath, func(w http.ResponseWriter, r *http.Request) {
		all, err := tasks.Operators(r.Context())
		answer(w, all, err)
	})
	mux.HandleFunc("POST "+statePath, func(w http.ResponseWriter, r *http.Request) {
		var q inspect.Question
		if err := json.NewDecoder(io.LimitReader(r.Body, maxFrame)).Decode(&q); err != nil {
			answer(w, nil, fmt.Errorf("read the question: %w", err))
			return
		}
		ctx, cancel := context.WithTimeoutCause(r.Context(), patience, fmt.Errorf("task %v is within one call of its operator, and does not answer", q.Task))
		defer cancel()
		a, err := tasks.Ask(ctx, &q)
		answer(w, a, err)
	})
}

// State returns that of the job's tasks, or of its parting savepoint.
func (j *Job) State() inspect.Source {
	if j.Client == nil {
		return inspect.Saved(j.Parting)
	}
	return inspect.Live(asked{j.Client})
}

// Operators implements inspect.Tasks.
func (a asked) Operators(ctx context.Context) (all []string, err error) {
	err = a.post(ctx, operatorsPath, nil, &all)
	return all, err
}

// Ask implements inspect.Tasks.
func (a asked) Ask(ctx context.Context, q *inspect.Question) (*inspect.Answer, error) {
	answer := new(inspect.Answer)
	return answer, a.post(ctx, statePath, q, answer)
}

func (a asked) post(ctx context.Context, path string, question, into any) error {
	text, _ := json.Marshal(question) // it has only texts and numbers
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, URL+path, bytes.NewReader(text))
	answer, err := a.client.Do(request)
	if err == nil {
		text, err = io.ReadAll(answer.Body)
		_ = answer.Body.Close()
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("the job has ended meanwhile (%v): ask again", err)
	case answer.StatusCode == http.StatusConflict:
		return errors.New(strings.TrimSpace(string(text)))
	case answer.StatusCode != http.StatusOK:
		return fmt.Errorf("the job answers %s: use the command of the release that its program was built with", answer.Status)
	}
	return json.Unmarshal(text, into)
}
