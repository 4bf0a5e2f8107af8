package local

import (
	"log/slog"
	"net/http"

	"github.com/askback/askback/internal/jobdir"
)

// listen answers the commands that name the run's directory, until stop is called. The run does not depend on it.
func (r *run) listen() (stop func()) {
	if r.opt.Dir == "" {
		return func() {}
	}
	mux := http.NewServeMux()
	jobdir.HandleSavepoints(mux, live{run: r}, broken)
	jobdir.HandleState(mux, asked{r})
	jobdir.HandleScrub(mux, r.askToScrub)
	stop, err := jobdir.Serve(r.opt.Dir, mux)
	if err != nil {
		r.onNotice(slog.LevelWarn, "state", err.Error()+"; commands with --dir reach it only when the run has stopped")
		return func() {}
	}
	return stop
}
