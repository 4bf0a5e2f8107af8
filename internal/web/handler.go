package web

import (
	"bytes"
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"html/template"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/web/look"
)

var (
	//go:embed templates
	files embed.FS
	//go:embed static/style.css
	style string
	//go:embed static/page.js
	script string
)

// A Source answers what the pages show. *client.Client is one. Its methods are called from several goroutines at once.
type Source interface {
	List(ctx context.Context) (*cluster.ListReply, error)
	Describe(ctx context.Context, name string) (*cluster.Description, error)
	// Explain returns the newest events of a topology, at most limit; "" is the cluster.
	Explain(ctx context.Context, name string, limit int) (*cluster.ExplainReply, error)
	// History returns the last hour of a topology; nil if none is recorded.
	History(ctx context.Context, name string) (*cluster.History, error)
}

// A Page serves the pages.
type Page struct {
	connect func() (*client.Client, error) // nil: the pages change nothing
	key     string                         // the first part of the path of all pages; "": none
	allow   func(*http.Request) bool       // nil: requests on loopback
	root    string                         // see link
	pages   *template.Template
	watched *watched
	mux     *http.ServeMux
	limit   limiter
	states  states
	feeds   feeds
}

// New returns the handler of all pages, for the path / or behind http.StripPrefix. They change nothing. It keeps
// what it has read for a moment, so many viewers cost as much as one. It asks for no key: serve it behind Keyed.
func New(s Source) *Page { return NewOperable(s, nil, "") }

// NewGuarded is New for a server with its own authentication. It answers the requests that allow accepts, from any
// address. With a nil allow it is New.
func NewGuarded(s Source, allow func(*http.Request) bool) *Page {
	h := New(s)
	h.allow = allow
	return h
}

// NewOperable returns the handler of pages that also read output and tuples, and change the cluster. Each does so on a connection of its own,
// which connect makes with the credentials of the user whom the pages serve: a denial is then the answer to that operation. If the key is not
// empty, it is the first part of all paths, and only who knows it is served. The caller calls Close at the end.
func NewOperable(s Source, connect func() (*client.Client, error), key string) *Page {
	h := &Page{connect: connect, key: key, watched: newWatched(s), mux: http.NewServeMux(), feeds: feeds{connect: connect, all: map[string]*feed{}}}
	h.root = rand.Text()
	h.states.local, _ = s.(Local)
	h.states.Dial = connect
	own := template.FuncMap{"link": h.link, "operable": func() bool { return connect != nil }, "readable": h.states.readable}
	maps.Copy(own, funcs)
	h.pages = template.Must(template.New("").Funcs(own).ParseFS(files, "templates/*.html"))
	for pattern, handler := range h.routes() {
		h.mux.Handle(pattern, handler)
	}
	return h
}

// routes returns all handlers by their patterns.
func (h *Page) routes() map[string]http.HandlerFunc {
	all := map[string]http.HandlerFunc{
		"GET /{$}":                        h.list,
		"GET /topology/{name}":            h.ofTopology(h.topology),
		"GET /topology/{name}/{operator}": h.ofTopology(h.operator),
	}
	if h.connect != nil {
		all["GET /logs/{name}"] = h.ofTopology(h.logs)
		all["GET /tap/{name}"] = h.ofTopology(h.tap)
	}
	if h.connect != nil || h.states.local != nil {
		all["GET /do/{verb}/{name}"] = h.confirm
		all["POST /do/{verb}/{name}"] = h.operate
		all["GET /state/{name}"] = h.state
		all["GET /state/{name}/{step}"] = h.state
	}
	for name, text := range map[string]string{"style.css": look.Style + style, "page.js": script, "icon.svg": look.Icon} {
		all["GET /"+name] = func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "no-cache")
			http.ServeContent(w, r, name, time.Time{}, strings.NewReader(text))
		}
	}
	all["/"] = func(w http.ResponseWriter, r *http.Request) {
		h.fail(w, r, &cluster.RequestError{Code: cluster.CodeNotFound, Text: "there is no such page"})
	}
	return all
}

// ofTopology makes a handler of the page of the topology that the path names. An error is shown
// in its place.
func (h *Page) ofTopology(page func(http.ResponseWriter, *http.Request, *moment) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		m, err := h.watched.topology(r.Context(), r.PathValue("name"), fresh)
		if err == nil {
			err = page(w, r, m)
		}
		if err != nil {
			h.fail(w, r, err)
		}
	}
}

// Close ends what is read for the pages.
func (h *Page) Close() {
	h.feeds.close()
	h.states.Close()
}

// policy lets a page load its own script, style and icon, ask its own server, and do nothing else.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// ServeHTTP implements http.Handler.
func (h *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Content-Security-Policy", policy)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("Cache-Control", "no-store")
	switch {
	case h.allow == nil && !probe.FromHere(r):
		http.Error(w, Elsewhere, http.StatusForbidden)
	case h.allow != nil && !h.allow(r):
		http.Error(w, "This service does not allow you to see the page.", http.StatusForbidden)
	case abroad(r):
		http.Error(w, "Another site has sent this request. Only this page itself may.", http.StatusForbidden)
	case h.key == "":
		h.serveMounted(w, r)
	default:
		Keyed(h.key, http.HandlerFunc(h.serveMounted)).ServeHTTP(w, r)
	}
}

// abroad reports whether a page of another site has made a browser send the request. Such a page may lead here, by a link; it may neither
// post, nor load what it could not read anyway, since even that would make the cluster work. A page on another port of this machine is
// another site.
func abroad(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	followsLink := reads && r.Header.Get("Sec-Fetch-Mode") == "navigate"
	return probe.CrossSite(r) && !followsLink
}

// Elsewhere is the answer to requests that the page is not served to.
const Elsewhere = `This page is served on loopback only, under a name such as localhost or 127.0.0.1.
From another machine run "askback ui" there, with --server and your --creds: it shows the same page with your permissions.
A Go service with its own authentication serves askback.Health.PageFor.`

// show answers with a page.
func (h *Page) show(w http.ResponseWriter, r *http.Request, status int, name string, page any) {
	var b bytes.Buffer
	if err := h.pages.ExecuteTemplate(&b, name, page); err != nil {
		http.Error(w, "the page cannot be made: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	linked := bytes.ReplaceAll(b.Bytes(), []byte(h.root), []byte(rootOf(r)))
	_, _ = w.Write(bytes.Map(terminal.Rune, linked)) // a browser that has gone needs no answer
}

// statusOf returns the HTTP status that an error of the cluster has.
func statusOf(err error) int {
	switch {
	case errors.Is(err, client.ErrDenied):
		return http.StatusForbidden
	case errors.As(err, new(*inspect.KeyError)), errors.As(err, new(*inspect.NoStepError)):
		return http.StatusBadRequest
	}
	if status, _ := strconv.Atoi(string(cluster.CodeOf(err))); status/100 == 4 { // the codes are those of HTTP
		return status
	}
	return http.StatusServiceUnavailable
}

// fail answers with the page of an error.
func (h *Page) fail(w http.ResponseWriter, r *http.Request, err error) {
	status, title := statusOf(err), "No answer"
	if status == http.StatusNotFound {
		title = "Not found"
	} else if errors.As(err, new(*cluster.RequestError)) {
		title = "The cluster cannot show this now"
	}
	h.show(w, r, status, "error.html", struct {
		head
		Missing bool
		Text    string
	}{head{Title: title}, status == http.StatusNotFound, err.Error()})
}

// A head is what all pages begin with.
type head struct {
	Title string
	Trail []link // above this page
	Still bool   // it is not updated, since somebody types into it
}

type link struct{ To, Text string }
