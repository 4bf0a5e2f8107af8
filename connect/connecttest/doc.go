// Package connecttest is the conformance suite of connectors. It runs any stream.Source or
// stream.Sink in a topology, disturbs the run, and compares the result with the records that went in.
// docs/connect/own.md has a complete example.
//
//	func TestConformance(t *testing.T) {
//		connecttest.Source[files.Line]{
//			New: func(t *testing.T) connecttest.Outside {
//				dir := t.TempDir()
//				return connecttest.Outside{Address: dir, Append: func(partition int, records []string) { … }}
//			},
//			Open: func(t *testing.T, dir string) stream.Source[files.Line] { return files.Lines(dir) },
//			Text: func(l files.Line) string { return string(l.Text) },
//		}.Test(t)
//	}
//
// A record is a text of about 30 lower-case letters, digits and hyphens. The hooks may wrap it as
// they like, for example in JSON.
//
// # The cases
//
// Each case is a subtest with an Outside of its own. They run one after another, under the default
// strategy. A case is skipped, with the reason, if a hook that it needs is nil.
//
//	plain            no fault
//	task_kills       the connector's task and its neighbour are killed in turn, between snapshots
//	pair_kills       both are killed at once
//	no_snapshot      kills before any periodic snapshot: all that was done is repeated
//	tasks            the connector has three tasks, which are killed
//	resume           the run is stopped three times, and resumed from its log
//	process_kills    the same with SIGKILL
//	rescale          a source is drained, renamed and given other numbers of tasks, and killed between
//	live             a Live source gets its records while it runs and is killed
//	bad_records      AppendBad: a record fails the run, or is exactly one dead letter
//	outage           Down and Up: a problem is reported, nothing is given up, the run goes on by itself
//	crash            Crash, or Down and Up at once; with two tasks, unless case tasks is skipped
//	bad_login        BadLogin: an error or a problem, and the secret is in no text
//	damage           Damage: an error, a problem, or the right result
//	zombie           a writer that was replaced goes on writing, or starts late
//	moves            a sink goes from savepoints to 3, 2, 4 and 1 tasks, is killed, and renamed
//	second_start     after a start from a savepoint, a second one and the first job are refused
//	old_savepoint    a start is refused when the job has gone on, and does that no harm
//	log_went_back    an older copy of the log is resumed, and reads in another order: the right output or an error
//	changed_program  the same after a crash, on the same log
//	two_jobs         the same for two jobs that run side by side, from copies of one log
//	older_log        a sink that publishes with snapshots refuses an older log, until --write-again
//	failed_step      the step before a sink fails, and other plans go on with the tuples in flight
//	bad_value        Bad fails the run, and a plan with a filter goes on
//	down_moves       Down and Up: the state goes to two other plans while the output is down
//	down_too_old     a savepoint of that time is refused when its job has gone on, until --write-again
//	goroutines       none that the cases have started is left
//
// # A sink with NoPosition
//
// Such a sink cannot check its output. These cases then run also if it is AtLeastOnce, and demand that no
// record is lost, and that the first copies are in order. A sink that is not AtLeastOnce must do more:
//
//	second_start, old_savepoint, down_too_old  ask for --write-again, and double only what has followed the savepoint
//	log_went_back, two_jobs                    double only what has followed the copy of the log
//	changed_program                            double only what has followed the last snapshot before the crash
//	these three                                may instead fail, with the word "twice" in the error
//	older_log, zombie                          double nothing, since the input is the same
//	bad_value                                  fail again with a filter, and go on with a policy
//	damage                                     double only what was written before; Damage must keep the records
//
// # The child process
//
// Case process_kills starts the test binary again, with only that subtest. The child runs the test
// function up to the call of Test, and then calls Open with the parent's Address. It never calls New.
// So start servers in New and not before Test; sync.OnceValue shares one among the cases. No
// TestMain is needed.
//
// # Seeds
//
// A failed case prints its seed. The environment variable CONNECTTEST_SEED sets it. The seed chooses
// the records and the places of the kills; the timing of goroutines still differs.
package connecttest
