package main

import (
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

const (
	patient     = "patient-ada-lovelace"  // a key of the job's state
	patientCard = "card-4977-0101-0202-3" // a field of its records that is in no state
)

// clinic counts the visits of one patient, and never ends.
func clinic() topology.Topology {
	type visit struct{ Patient, Card string }
	top := stream.New("clinic")
	in := stream.From(top, "in", stream.Generate(0, func(int64) visit { return visit{patient, patientCard} }).Rate(20))
	stream.KeyBy(in, func(v visit) string { return v.Patient }).Running().Count("count")
	return top
}
