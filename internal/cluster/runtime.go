package cluster

import (
	"cmp"
	"fmt"
)

// Runtime is the version of the cluster's protocol: the messages in this package, and what each role does with them.
// All processes and programs of a cluster have the same one, and refuse any other.
//
// Raise it only together with stored.Format: the format of the store shuts out a nimbus or supervisor that comes back.
// Only the linker may change it, as a test of the refusal does.
var Runtime = "2"

// unnamedRuntime is that of a program, request or answer that names none.
const unnamedRuntime = "1"

// Mismatch describes that a peer has another runtime than this process, which is called self. It returns "" if both
// have the same.
func Mismatch(peer, runtime, self string) string {
	if runtime == Runtime {
		return ""
	}
	return fmt.Sprintf("%s has runtime %.20q, and %s has %q", peer, cmp.Or(runtime, unnamedRuntime), self, Runtime)
}

// Waits reports whether a topology needs a rebuilt program: its own has another runtime. It has no workers meanwhile,
// and keeps all that it has stored.
func (r *Record) Waits() bool {
	return r.Spec.Runtime != Runtime && r.Status != Completed && r.Status != Killing
}

// HasWorkers reports whether the tasks of a topology are to run.
func (r *Record) HasWorkers() bool { return r.Status.Running() && r.Spec.Runtime == Runtime }

// WaitReason returns why a topology Waits, and the remedy.
func (r *Record) WaitReason() string {
	return fmt.Sprintf("%s: rebuild the program with the cluster's release of Askback, "+
		"and run \"askback submit PROGRAM --name %s --resume\"",
		Mismatch("its program", r.Spec.Runtime, "the cluster"), r.Spec.Name)
}

// Shown returns the record as users see it. A topology that Waits has the status Waiting there, while the stored
// record keeps the status with which it resumes.
func (r *Record) Shown() *Record {
	if !r.Waits() {
		return r
	}
	shown := *r
	shown.Status = Waiting
	shown.Reason = fmt.Sprintf("%s; it was %s", r.WaitReason(), r.Status)
	if r.Reason != "" {
		shown.Reason += ": " + r.Reason
	}
	return &shown
}
