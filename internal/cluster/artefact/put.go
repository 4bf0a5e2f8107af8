package artefact

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/natscheck"
)

// inFlight is how much is sent before the server is asked whether it has taken that in. A slow network then shows as
// slow progress, and a slow disk does not fill the stream's queue, which would drop chunks.
const inFlight = 1 << 20

// patience is how long the network, and the servers' disks, may take for inFlight bytes.
const patience = 30 * time.Second

// Put uploads the file to the object store under its digest, unless it is there already, and returns its description,
// unsigned; see Sign. The object names the user: see Uploader. It reports to progress how many bytes are uploaded of how many; progress may be nil.
func Put(ctx context.Context, nc *nats.Conn, u *natscluster.User, p natscluster.Subjects, path string, progress func(done, all int64)) (cluster.Artefact, error) {
	sha, size, err := Sum(path)
	if err != nil {
		return cluster.Artefact{}, err
	}
	a := cluster.Artefact{SHA256: sha, Size: size}
	if err := check(a); err != nil {
		return cluster.Artefact{}, err
	}
	if progress == nil {
		progress = func(int64, int64) {}
	}
	store, err := open(ctx, nc, p)
	if err != nil {
		return cluster.Artefact{}, err
	}
	// An upload replaces the object that others may be reading, so a slow answer must not pass for "not found".
	find := func(ctx context.Context) (*jetstream.ObjectInfo, error) { return store.GetInfo(ctx, sha) }
	if info, err := answered(ctx, find); err == nil && is(info, a) {
		progress(size, size)
		return a, nil
	} else if err == nil {
		if err := markDeleted(ctx, nc, p, info); err != nil {
			return cluster.Artefact{}, fmt.Errorf("replace damaged %s: %w", short(sha), err)
		}
	}
	f, err := os.Open(path)
	if err != nil {
		return cluster.Artefact{}, fmt.Errorf("program: %w", err)
	}
	defer func() { _ = f.Close() }()
	up := &upload{ctx: ctx, nc: nc, store: p.Artefacts(), r: io.LimitReader(f, size+1), size: size, progress: progress}
	by, err := uploadedBy(u, sha)
	if err != nil {
		return cluster.Artefact{}, fmt.Errorf("upload %s: %w", path, err)
	}
	info, err := store.Put(ctx, jetstream.ObjectMeta{Name: sha, Metadata: by}, up)
	switch {
	case err != nil:
		return cluster.Artefact{}, fmt.Errorf("upload %s to the store of programs, OBJ_%s: %w", path, p.Artefacts(), natscheck.Explain(err))
	case !is(info, a):
		return cluster.Artefact{}, fmt.Errorf("%w: %s was changed while it was uploaded; submit it again", ErrMismatch, path)
	}
	progress(size, size)
	return a, nil
}

// markDeleted marks a damaged object as deleted, so that another can be put in its place without the right to purge. Nimbus
// purges its chunks later.
func markDeleted(ctx context.Context, nc *nats.Conn, p natscluster.Subjects, info *jetstream.ObjectInfo) error {
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	gone := *info
	gone.Deleted, gone.Size, gone.Chunks, gone.Digest = true, 0, 0, ""
	m := nats.NewMsg("$O." + p.Artefacts() + ".M." + base64.URLEncoding.EncodeToString([]byte(info.Name)))
	m.Header.Set(jetstream.MsgRollup, jetstream.MsgRollupSubject)
	if m.Data, err = json.Marshal(&gone); err != nil {
		return err
	}
	_, err = js.PublishMsg(ctx, m)
	return err
}

// Remove removes an artefact from the object store. Users may not: another's topology may need it.
func Remove(ctx context.Context, nc *nats.Conn, p natscluster.Subjects, a cluster.Artefact) error {
	if err := check(a); err != nil {
		return err
	}
	store, err := open(ctx, nc, p)
	if err != nil {
		return err
	}
	if err := store.Delete(ctx, a.SHA256); err != nil && !errors.Is(err, jetstream.ErrObjectNotFound) {
		return fmt.Errorf("remove %s: %w", short(a.SHA256), err)
	}
	return nil
}

// open returns the object store of artefacts, which nimbus makes.
func open(ctx context.Context, nc *nats.Conn, p natscluster.Subjects) (jetstream.ObjectStore, error) {
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(patience))
	if err != nil {
		return nil, fmt.Errorf("program: %w", err)
	}
	store, err := answered(ctx, func(ctx context.Context) (jetstream.ObjectStore, error) { return js.ObjectStore(ctx, p.Artefacts()) })
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		return nil, fmt.Errorf("there is no object store %s: nimbus makes it when it first leads; is one running?", p.Artefacts())
	} else if err != nil {
		return nil, fmt.Errorf("object store %s: %w", p.Artefacts(), err)
	}
	return store, nil
}

// is reports whether the store describes an object as a.
func is(info *jetstream.ObjectInfo, a cluster.Artefact) bool {
	sum, err := hex.DecodeString(a.SHA256)
	return err == nil && info.Size == uint64(a.Size) && info.Digest == "SHA-256="+base64.URLEncoding.EncodeToString(sum)
}

// An upload is a file that is read no faster than the object store takes it.
type upload struct {
	ctx        context.Context
	nc         *nats.Conn
	store      string
	r          io.Reader
	done, size int64
	confirmed  int64
	progress   func(done, all int64)
}

func (u *upload) Read(p []byte) (int, error) {
	if u.done-u.confirmed >= inFlight {
		if err := u.await(); err != nil {
			return 0, err
		}
		u.confirmed = u.done
		u.progress(min(u.done, u.size), u.size)
	}
	n, err := u.r.Read(p)
	u.done += int64(n)
	return n, err
}

// await returns when the stream has taken in all chunks so far. The library does not show their acknowledgements, so
// it sends a message that queues behind them, and that the stream rejects.
func (u *upload) await() error {
	ctx, cancel := context.WithTimeout(u.ctx, patience)
	defer cancel()
	m := nats.NewMsg("$O." + u.store + ".C.none")
	m.Header.Set(jetstream.ExpectedStreamHeader, "none")
	_, err := u.nc.RequestMsgWithContext(ctx, m)
	return err
}
