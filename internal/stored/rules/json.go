package rules

// JSONIsStrict reports whether format.JSON reads only what encoding/json does, as up to release 0.3. It rejected a time
// with a space for its T, left UserID zero for user_id, and rounded a long integer in an any.
func (r Rules) JSONIsStrict() bool { return r.upTo(Seventh) }

// JSONHintsAtPoints reports whether the error of a number such as 7.0 for an integer names its spelling. Dead letters
// have that text, and release 0.4 lacked it.
func (r Rules) JSONHintsAtPoints() bool { return !r.upTo(Eighth) }
