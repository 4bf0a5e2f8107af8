package follow

import "github.com/askback/askback/internal/connector/source"

// Capabilities implements source.Capable.
func (in *Input) Capabilities() source.Capabilities {
	return source.Capabilities{
		Kind:     "files.Follow",
		Learn:    in.Learn,
		Rests:    in.Rests,
		WakeBy:   func(reader any, wake func()) { reader.(*follower).g.reader.Store(&wake) },
		Regroup:  in.Regroup,
		Gone:     in.Gone,
		Untraced: in.Untraced,
	}
}
