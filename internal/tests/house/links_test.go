package house

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// Every relative link of every Markdown file leads to a file, and its anchor to a heading there.
func TestLinks(t *testing.T) {
	t.Chdir(root)
	pages := map[string]markdown{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return filepath.SkipDir
		}
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		text, err := os.ReadFile(path)
		pages[path] = parseMarkdown(string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(pages["README.md"].links) == 0 {
		t.Fatal("no link was found in README.md")
	}
	for path, page := range pages {
		name, inManual := strings.CutPrefix(filepath.ToSlash(path), "docs/")
		needsEntry := inManual && name != "README.md" && !strings.HasPrefix(name, "design/")
		if needsEntry && !slices.Contains(pages[filepath.Join("docs", "README.md")].links, name) {
			t.Errorf("docs/README.md does not list %s", name)
		}
		for _, link := range page.links {
			if err := follow(pages, path, link); err != nil {
				t.Errorf("%s: link to %s: %v", path, link, err)
			}
		}
	}
}

// follow returns why a link on the page at from leads nowhere.
func follow(pages map[string]markdown, from, link string) error {
	u, err := url.Parse(link)
	if err != nil || u.IsAbs() {
		return err
	}
	to := from
	if u.Path != "" {
		to = filepath.Join(filepath.Dir(from), u.Path)
	}
	if !filepath.IsLocal(to) {
		return fmt.Errorf("%s is outside the repository", to)
	}
	if _, err := os.Stat(to); err != nil {
		return err
	}
	if u.Fragment != "" && !slices.Contains(pages[to].anchors, u.Fragment) {
		return fmt.Errorf("%s has no such heading", to)
	}
	return nil
}

func TestParseMarkdown(t *testing.T) {
	page := parseMarkdown("# A `Go` step: [why](a.md)?\n## Twice\n## Twice\n" +
		"```go\n# no heading\nf[T](x)\n```\n" +
		"`g[T](y)`, [two\nlines](b.md#c \"title\"), <img src=\"d.png\">\n\n[e]: e.md\n")
	if want := []string{"a-go-step-why", "twice", "twice-1"}; !slices.Equal(page.anchors, want) {
		t.Errorf("anchors %q, want %q", page.anchors, want)
	}
	if want := []string{"a.md", "b.md#c", "d.png", "e.md"}; !slices.Equal(page.links, want) {
		t.Errorf("links %q, want %q", page.links, want)
	}
}

// markdown is where a page leads, and where a link to it may lead.
type markdown struct{ links, anchors []string }

var (
	codeBlock  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan   = regexp.MustCompile("`[^`\n]*`")
	heading    = regexp.MustCompile(`(?m)^#{1,6} +(.*\S)`)
	inlineLink = regexp.MustCompile(`\]\([^)]*\)`)
	linkTarget = regexp.MustCompile(`(?m)(?:\]\(|^\[[^]^]+\]: +|<(?:a|img) [^>]*?(?:href|src)=")([^\s)"]+)`)
)

func parseMarkdown(text string) (page markdown) {
	text = codeBlock.ReplaceAllString(text, "")
	times := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		anchor := strings.Map(inAnchor, inlineLink.ReplaceAllString(m[1], ""))
		if times[anchor]++; times[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", times[anchor]-1)
		}
		page.anchors = append(page.anchors, anchor)
	}
	for _, m := range linkTarget.FindAllStringSubmatch(codeSpan.ReplaceAllString(text, ""), -1) {
		page.links = append(page.links, m[1])
	}
	return page
}

// inAnchor returns what GitHub makes of a character of a heading; -1 for nothing.
func inAnchor(r rune) rune {
	switch {
	case r == ' ':
		return '-'
	case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
		return unicode.ToLower(r)
	}
	return -1
}
