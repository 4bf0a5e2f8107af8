package cli

// A flagGroup is a section of the help. --help shows its common flags, and --help-all the advanced ones too.
type flagGroup struct {
	title            string
	common, advanced []string
}

// flagGroups has each flag of every program once.
var flagGroups = []flagGroup{
	{
		title:    "Run",
		common:   []string{"dir", "durability", "strategy"},
		advanced: []string{"transport", "state-dir", "max-record", "env", "secret-file", "secret-env"},
	},
	{
		title:    "Use your own NATS server",
		common:   []string{"server", "keep"},
		advanced: []string{"creds", "ca", "domain"},
	},
	{
		title:    "Drain",
		advanced: []string{"drain", "drain-timeout", "exit-zero-on-drain", "park", "keep-program"},
	},
	{
		title:    "Save state",
		common:   []string{"savepoint-dir"},
		advanced: []string{"savepoint-every", "savepoint-keep", "restore-point-every"},
	},
	{
		title:  "Start from saved state",
		common: []string{"from", "parallel"},
		advanced: []string{
			"drop-state", "keep-state", "rename-state", "restore", "restore-dry-run", "write-again", "skip",
			"if-lost", "if-lost-write-again",
		},
	},
	{
		title:    "Inspect and test",
		common:   []string{"plan", "http", "json", "kill"},
		advanced: []string{"seed", "dot", "probes", "stay-up", "replay", "task-log", "no-output", "version", helpAll},
	},
}
