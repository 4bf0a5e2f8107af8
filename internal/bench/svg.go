package bench

import (
	"bytes"
	"fmt"
	"html"
	"io"
)

// An svg collects the elements of a picture.
type svg struct{ bytes.Buffer }

// begin starts a picture with its title. It has a white background, so that it can be read on a dark page too.
func (s *svg) begin(width, height, indent int, title string) {
	s.add(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img" `+
		`font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#333">`, width, height)
	s.add(`<title>%s</title><rect width="100%%" height="100%%" fill="#fff"/>`, title)
	s.add(`<text x="%d" y="30" font-size="17" font-weight="bold">%s</text>`, indent, title)
}

func (s *svg) add(format string, args ...any) { fmt.Fprintf(s, format+"\n", args...) }

func (s *svg) text(x, y float64, anchor, text string) {
	s.add(`<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, html.EscapeString(text))
}

// end completes the picture and writes it.
func (s *svg) end(w io.Writer) error {
	s.add(`</svg>`)
	_, err := s.WriteTo(w)
	return err
}
