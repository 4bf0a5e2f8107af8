// Package cli is the front of a topology program: its main function is one call of this package, which reads the command
// line, runs the topology, prints the story of the run, and exits. The program can also be submitted to a cluster, by
// itself ("wordcount submit --workers 2") or by "askback submit ./wordcount", and its workers are the same program.
//
// A topology without settings of its own needs no more than Main:
//
//	func main() {
//		t := stream.New("wordcount")
//		// …
//		cli.Main(t)
//	}
//
// A program with flags and arguments of its own is a Program:
//
//	func main() {
//		var parallel int
//		cli.Program{
//			Name: "wordcount",
//			Args: "[path ...]",
//			Flags: func(f *flag.FlagSet) { f.IntVar(&parallel, "parallel", 2, "tasks of each operator") },
//			Build: func(paths []string) (topology.Topology, error) { return wordcount(paths, parallel) },
//		}.Main()
//	}
//
// Every program has the flags of package cli beside its own, such as --plan, --dir and --kill. --help lists its own
// and the common ones, and --help-all the advanced ones too.
// Flags begin with one dash or with two, and stand before, between or behind arguments; "--" ends them.
//
// # What reaches workers
//
// Arguments reach workers, and the environment does not. The program's own flags and arguments are given to each worker
// as they were given to submit behind "--". Workers receive the environment variables that --env names, such as
// "wordcount submit --env REGION=eu", and no others, because a cluster records them with the arguments: all users who
// may describe the topology can read both. So --env rejects variables that look like secrets.
// Pass a secret with --secret-file NAME=PATH, and read it with askback.Secret.
//
// Main sets the variables of --env, here and in workers. An os.Getenv before the call of Main does not see them: read them in
// Program.Flags, such as for a flag's default, in Program.Build, or in an operator.
//
// # Stopping and deploying
//
// Ctrl-C and SIGTERM drain a run that keeps its log (--dir, or --server and --keep): see askback.WithDrain. The next run
// may then be a changed program: it takes the state of its steps by their names, and prints what it has kept, added and
// dropped. A second signal, or --drain-timeout, stops it at once. After that, or a crash, run the same program with
// --drain before you change it; with --keep-program the changed program does that. Any other run stops at the first signal.
//
// Warnings and errors go to standard error. With --stay-up a run that has failed keeps its web UI and probes for a time.
//
// In a container, Go's memory limit is nine tenths of the container's, unless GOMEMLIMIT or the program sets one.
//
// # Exit statuses
//
// 0: the run is complete, and no tuple was lost but by an operator's declared policy or a strategy that promises less
// than exactly once, or --drain has drained it; 1: it failed; 2: the command line is wrong; 130: it was interrupted, with or
// without a drain, which "drained" of --json tells. With --exit-zero-on-drain a signal whose drain is complete gives 0.
package cli
