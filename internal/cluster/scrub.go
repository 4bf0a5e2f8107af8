package cluster

// VerbScrub has a topology go on as another instance that has only its present state: no trace of a deleted key, and no
// sample of its input. Operate: ScrubRequest, Record.
const VerbScrub = "scrub"

// ForScrub is the kind of that handover. The program and its plan stay.
const ForScrub HandoverKind = "scrub"

// A ScrubRequest asks for a scrub. It is done when the record has a HandoverResult with the Nonce.
type ScrubRequest struct {
	Name  string `json:"name"`
	Nonce string `json:"nonce"`
}
