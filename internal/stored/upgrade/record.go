package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/stored"
)

// ErrCluster0 occurs when a cluster's bucket has a topology of format 0 that has not completed.
var ErrCluster0 = errors.New("a cluster of format 0 cannot be resumed")

// Bucket0 is the description of a cluster's bucket that was made in format 0. A later format may have kept it.
const Bucket0 = "Askback: topologies, supervisors, and who leads"

// Record checks the stored record of a cluster's topology, and reports whether it has an older format. Such a record
// decodes as a present one, and nimbus must write it again. That drops the fields that are gone:
//
//   - "rescale", a change of the numbers of tasks that had yet to take effect. Its log is deleted as an orphan.
//   - "savepoint" and "standbys" of a program, and "confirms" of a handover, which said what a process was able to do.
//
// The caller reports data that is no JSON.
func Record(name string, data []byte) (older bool, err error) {
	var r struct {
		Format int
		Status string
		// Format 0 always wrote all settings, under their Go names. No later one has the name "SoftBound".
		Spec struct{ Settings struct{ SoftBound *int } }
	}
	_ = json.Unmarshal(data, &r)
	if r.Spec.Settings.SoftBound != nil && r.Status != "completed" {
		return false, fmt.Errorf("%w: the stored program of topology %s uses other subjects than this release: "+
			"let it finish, or kill it, with the nimbus and supervisors that it was submitted to, "+
			"and submit the ported program to a new cluster", ErrCluster0, name)
	}
	return r.Format < stored.Format, nil
}
