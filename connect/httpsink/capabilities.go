package httpsink

import (
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
)

// Capabilities implements sink.Capable.
func (o *output) Capabilities() sink.Capabilities {
	unsure := func() bool { return true } // the log may lack the last requests before a crash
	return sink.Capabilities{
		Task: gather.Capabilities{Sink: o, WrittenIDs: o.SentIDs, Unsure: unsure}, Recall: o.Recall,
	}
}
