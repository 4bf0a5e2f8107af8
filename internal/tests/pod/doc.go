// Package pod drives a job as Kubernetes drives a pod: with the flags of the chart askback-job, and
// nothing else. The test binary is also the job, so each test begins with suite.System. The package
// has no code but its tests.
package pod
