package rules

// ReportsMissedWindows reports whether a value is late that has missed only a part of its windows, where CloseIdle may
// have closed them. In formats 1 and 2 it went into the hopping windows that were still open, or began a new session,
// and was neither counted nor put on the stream of late values. Sessions kept nothing of those that were closed,
// and slices did not keep the time of their earliest value.
func (r Rules) ReportsMissedWindows() bool { return !r.upTo(Second) }

// AllTimeDropsLate reports whether a window of AllTime that has ended counts later values as late, as up to
// release 0.2. It now fails the job.
func (r Rules) AllTimeDropsLate() bool { return r.upTo(Sixth) }
