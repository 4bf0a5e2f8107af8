// Package fields saves the plain fields of user code: of a bolt, a processor or the writer of a sink.
//
//	shared := fields.NewShared()
//	shared.Find(b, twin)          // two results of one factory, before Prepare
//	set := fields.New(b, shared)  // after Prepare
//	err := set.Restore(data)      // in a restored task
//	data, err := set.Save()       // at each snapshot; nil if nothing has changed
//
// # Settings and state
//
// New records the baseline: the fields as the factory and Prepare have left them. Save writes a patch with only what
// differs from the baseline, down to one field of a nested struct or one entry of a map. Restore applies the patch to
// the baseline of the running program. So what never changes is a setting, and has the value of that program.
// Restore refuses values that a call has made from a setting which has changed since (settings.go).
//
// # What is left alone
//
// A handle is never read or written; types.go decides by the type what is one. Neither is memory that the task shares
// with the rest of the program (shared.go), or a field with the tag `askback:"transient"`. A value that was made after
// Prepare may refer to a handle of the baseline, and gets that of the new baseline. With any other handle it cannot be
// saved. Functions, errors and regular expressions are no handles, and a change of one is saved or refused (fixed.go).
// Save also refuses a handle or a shared map that visibly holds state (unsaved.go).
//
// The mutexes of the baseline are held while fields are read or written. All methods belong to the task's goroutine,
// between two calls of the user's code.
//
// # Pointers
//
// Pointers and maps keep their identity, so lists, trees with parents and an index beside a heap come back as they
// were. So does a pointer to a field or to an element of a slice (blocks.go). A slice that is in two places stays one,
// if the baseline has one of those places. Other slices that overlap come back as two copies.
//
// Package codec cannot write these values: it takes only exported fields, and no cycles. It writes the leaves that have
// a form of their own, such as times. format.go describes the bytes.
package fields
