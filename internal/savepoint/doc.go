// Package savepoint holds the state of a topology in a form that depends on no plan. Savepoints, upgrades and
// rescaling all move state in it (docs/design/savepoints.md).
//
// The nouns:
//
//   - An Entry is one item of a step's state. A Step describes that state, and a Manifest lists the steps.
//   - A Writer turns the entries of one task into blocks: a Head, the entries of its steps, and an End.
//   - A lane is the blocks of one task and step. They are numbered, and each has a checksum.
//   - A savepoint is the blocks of all tasks of a plan, in one order. It is complete when each task has its End.
//   - A Store keeps the blocks in that order while they are written and read. A File is a copy of them.
//   - A Place keeps files: the local disk, or one that a connector has registered for a scheme, such as s3://.
//   - A Schedule writes files at an interval, prunes them, and finds the one that a lost job goes on from.
//   - A Start is what the tasks of another plan begin from: a store, and the user's Choices.
//   - A Rewrite is a savepoint whose entries Editors have changed.
//   - Compare tells the Changes from a manifest to the Declared steps of a program. An Intake picks a task's entries by the same rules.
//   - A dormant step is one whose state stays, although the program no longer has it. Tasks keep it among their
//     Remains.
//   - A Position tells two steps apart that have exchanged their names.
//
// A task may write entries while it works, and revise them later. Its End follows when the topology stands
// still, so the last revisions of all tasks are of one moment.
//
// Neither a writer nor a reader holds more than a block for each lane, and one entry.
package savepoint
