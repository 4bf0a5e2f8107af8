package probe

import "net/http"

// CrossSite reports whether a page of another site has made a browser send a request. A page on another
// port of this machine is another site.
func CrossSite(r *http.Request) bool {
	asPost := *r // the check passes each GET, but even that can make a process work
	asPost.Method = http.MethodPost
	return new(http.CrossOriginProtection).Check(&asPost) != nil
}
