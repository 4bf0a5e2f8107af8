package main

import (
	"net/url"
	"path"
	"regexp"
	"strings"
)

// codeOrLink matches a code block, a code span, or a link with its text and target. Code is matched only to pass
// over it, since a generic call such as f[T](x) looks like a link.
var codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`|" + `\[((?:[^\[\]]|\[[^\[\]]*\])*)\]\(([^\s)]+)\)`)

// withoutSourceLinks returns the Markdown page of that name for an archive with that content. An archive has no
// source files, so each link to one becomes text that gives its path.
func withoutSourceLinks(name, page string, content map[string]string) string {
	return codeOrLink.ReplaceAllStringFunc(page, func(match string) string {
		parts := codeOrLink.FindStringSubmatch(match)
		text := parts[1]
		link, err := url.Parse(parts[2])
		if err != nil || link.IsAbs() || link.Path == "" {
			return match
		}
		target := path.Join(path.Dir(name), link.Path)
		top, _, _ := strings.Cut(target, "/")
		switch {
		case content[top] != "":
			return match
		case strings.Trim(text, "`") == target:
			return "`" + target + "`"
		}
		return text + " (`" + target + "` in the source)"
	})
}
