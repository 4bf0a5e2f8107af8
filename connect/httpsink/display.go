package httpsink

import "net/url"

// DisplayName returns the scheme and the host of the URL, for the web UI. The rest may hold a secret.
func (s *Sender[T]) DisplayName() string { return originOf(s.config.URL) }

func originOf(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}
