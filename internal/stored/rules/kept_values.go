package rules

// CSVKeepsValues reports whether format.CSV reads ="000417" as 000417, refuses a row that may have shifted or shows
// another dialect, quotes the text that it would refuse, and writes +4930123 without an apostrophe. Up to release 0.4
// it did none of that.
func (r Rules) CSVKeepsValues() bool { return !r.upTo(Eighth) }

// EscapesTabbedLines reports whether the default format of the file sink escapes backslashes, tabs and line breaks.
// Up to release 0.4 it wrote them as they were.
func (r Rules) EscapesTabbedLines() bool { return !r.upTo(Eighth) }
