// Package look is the common design of the pages that people open in a browser: colours, type, spacing, tables and buttons, in light and
// dark. Package web serves it with the style of its own pages; package report writes it into its one file.
package look

import _ "embed"

// Style is the common style sheet. A page adds its own rules behind it, with the colours of its :root.
//
//go:embed look.css
var Style string

// Icon is the mark of the project, an image in SVG.
//
//go:embed icon.svg
var Icon string
