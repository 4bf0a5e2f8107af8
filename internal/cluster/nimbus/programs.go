package nimbus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
)

// programsEvery is how often unused programs are looked for.
const programsEvery = 10 * time.Minute

// programsTimeout limits the listing and the removal of programs.
const programsTimeout = time.Minute

// cleanPrograms removes programs from the object store that no topology has and that were uploaded KeepPrograms ago, and what is left
// of uploads that were broken off. Only nimbus may remove: a user could otherwise take away the program of another.
func (t *term) cleanPrograms(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, programsTimeout)
	defer cancel()
	store, objects, err := t.objects(ctx)
	if err != nil {
		return err
	}
	old, complete := time.Now().Add(-t.cfg.KeepPrograms), map[string]bool{}
	for _, o := range objects {
		removed := false
		if !o.ModTime.After(old) {
			if removed, err = t.removeProgram(ctx, store, o); err != nil {
				return err
			}
		}
		complete[o.NUID] = !removed
	}
	return t.removeChunks(ctx, complete, old)
}

// objects returns the programs in the object store.
func (t *term) objects(ctx context.Context) (jetstream.ObjectStore, []*jetstream.ObjectInfo, error) {
	store, err := t.js.ObjectStore(ctx, t.subjects.Artefacts())
	if err != nil {
		return nil, nil, fmt.Errorf("object store: %w", err)
	}
	objects, err := store.List(ctx)
	if err != nil && !errors.Is(err, jetstream.ErrNoObjectsFound) {
		return nil, nil, fmt.Errorf("list programs: %w", err)
	}
	return store, objects, nil
}

// removeProgram removes a program unless a topology has it, or is about to. While it does, the loop refuses submissions of that program:
// they are sent again, and find it gone.
func (t *term) removeProgram(ctx context.Context, store jetstream.ObjectStore, o *jetstream.ObjectInfo) (removed bool, err error) {
	unused, err := inLoop(ctx, t, func() bool {
		unused := len(t.Core.Programs()[o.Name]) == 0
		if unused {
			t.removing[o.Name] = true
		}
		return unused
	})
	if err != nil || !unused {
		return false, err
	}
	defer func() {
		select {
		case t.steps <- func(context.Context) { delete(t.removing, o.Name) }:
		case <-t.ended:
		}
	}()
	if !t.bucket.Leads() { // another nimbus may take submissions
		return false, cluster.ErrOver
	}
	if err := store.Delete(ctx, o.Name); err != nil && !errors.Is(err, jetstream.ErrObjectNotFound) {
		return false, fmt.Errorf("remove program %.12s: %w", o.Name, err)
	}
	t.log.Info("an unused program is removed", zap.String("sha256", o.Name), zap.Uint64("bytes", o.Size))
	return true, nil
}

// inLoop returns the result of a function that the loop calls.
func inLoop[A any](ctx context.Context, t *term, f func() A) (a A, err error) {
	answers := make(chan A, 1) // the loop may answer when ctx has ended here
	t.enqueueWait(ctx, func(context.Context) { answers <- f() })
	select {
	case a = <-answers:
		return a, nil
	case <-ctx.Done():
		return a, ctx.Err()
	}
}

// programs lists the programs in the object store, and removes those that no topology has if that is asked for.
func (t *term) programs(ctx context.Context, who sender, q *cluster.ProgramsRequest, r reply) error {
	return t.answerLater(ctx, r, programsTimeout, func(ctx context.Context) (any, error) {
		list, err := t.listPrograms(ctx, q)
		removed := slices.DeleteFunc(slices.Clone(list), func(p cluster.Program) bool { return !p.Removed })
		if n := len(removed); n > 0 {
			t.publish(cluster.Event{At: time.Now().UTC(), Kind: cluster.ProgramsRemoved, By: who.name(), Text: fmt.Sprintf("%d unused programs were removed", n)})
		}
		return &cluster.ProgramsReply{Programs: list}, err
	})
}

func (t *term) listPrograms(ctx context.Context, q *cluster.ProgramsRequest) (list []cluster.Program, err error) {
	store, objects, err := t.objects(ctx)
	if err != nil {
		return nil, err
	}
	used, err := inLoop(ctx, t, func() map[string][]string { return t.Core.Programs() })
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		p := cluster.Program{SHA256: o.Name, Size: int64(o.Size), Uploaded: o.ModTime, By: artefact.Uploader(o, t.cfg.Trust), Topologies: used[o.Name]}
		if q.By != "" && p.By != q.By || q.Unused && len(p.Topologies) > 0 {
			continue
		}
		if q.Remove && len(p.Topologies) == 0 {
			if p.Removed, err = t.removeProgram(ctx, store, o); err != nil {
				return list, err
			}
		}
		list = append(list, p)
	}
	slices.SortFunc(list, func(a, b cluster.Program) int { return a.Uploaded.Compare(b.Uploaded) })
	return list, nil
}

// removeChunks removes the chunks of objects that are not complete, unless they are newer than old: an upload may be under way.
func (t *term) removeChunks(ctx context.Context, complete map[string]bool, old time.Time) error {
	prefix := "$O." + t.subjects.Artefacts() + ".C."
	stream, err := t.js.Stream(ctx, "OBJ_"+t.subjects.Artefacts())
	if err != nil {
		return fmt.Errorf("chunks of programs: %w", err)
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(prefix+">"))
	if err != nil {
		return fmt.Errorf("chunks of programs: %w", err)
	}
	for subject := range info.State.Subjects {
		if complete[strings.TrimPrefix(subject, prefix)] {
			continue
		}
		last, err := stream.GetLastMsgForSubject(ctx, subject)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		} else if err != nil {
			return fmt.Errorf("chunks of programs: %w", err)
		}
		if last.Time.After(old) {
			continue
		}
		if err := stream.Purge(ctx, jetstream.WithPurgeSubject(subject)); err != nil {
			return fmt.Errorf("remove chunks of programs: %w", err)
		}
	}
	return nil
}
