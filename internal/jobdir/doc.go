// Package jobdir reaches the state of a local run by its directory, whether the job runs or is stopped.
//
// A running job answers HTTP on the unix socket control/socket in its directory, which only its owner can reach. A job
// that was drained has left a parting savepoint in the store there.
//
//	stop, err := jobdir.Serve(dir, mux)  // the job, which holds the directory's lock
//	job, err := jobdir.Open(ctx, dir)    // a command
//	defer job.Close()
//	if job.Client != nil {
//		job.Client.Get(jobdir.URL + "/path")
//	} else {
//		reader.Read(ctx, job.Parting)
//	}
//
// While a stopped job is open, it cannot start: the directory is in use.
package jobdir
