package embed

import (
	"cmp"
	"context"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/base/retry"
)

// A NATS server keeps each block of a stream, of up to 8 MB, in memory for ten seconds after its last use. So it
// holds all of a large state that is written or read, and the garbage collector allows as much again. No option
// changes that. This file therefore reaches into the server, and does what that does itself after a linear
// scan: it clears a block's times of use, under the block's lock, and lets the block's timer fire.
//
// Nothing is done with another minor version of the server, or if a field is missing. TestBlocksLeaveMemory fails
// then: read its filestore.go before you raise knownServer.
const (
	knownServer = "2.15."
	keptBlocks  = 5 // of each stream, besides the one that is written
	evictEvery  = 15 * time.Millisecond
	calmLooks   = 8 // without a block to evict, after which it waits for a client, or for checkEvery
)

func isKnownServer() bool { return strings.HasPrefix(server.VERSION, knownServer) }

// evict drops the blocks from memory that were used least recently, until ctx ends.
func (s *Server) evict(ctx context.Context) {
	evicted := make(chan struct{})
	var collector sync.WaitGroup
	defer collector.Wait()
	collector.Go(func() { collect(ctx, evicted) })
	for isKnownServer() {
		select {
		case <-ctx.Done():
			return
		case <-s.used:
		case <-time.After(checkEvery):
		}
		for looks := 1; looks > 0 && retry.Sleep(ctx, evictEvery) == nil; looks-- {
			for _, store := range storesOf(s) {
				if evictBlocks(store) {
					looks = calmLooks
					select {
					case evicted <- struct{}{}:
					default:
					}
				}
			}
		}
	}
}

// A watchedConn tells evict that a client in this process asks for something.
type watchedConn struct {
	net.Conn
	used chan<- struct{}
}

func (c watchedConn) Write(b []byte) (int, error) {
	select {
	case c.used <- struct{}{}:
	default:
	}
	return c.Conn.Write(b)
}

// accountOf returns the server's record of the account that has all streams.
func accountOf(of *Server) (account reflect.Value) {
	n, _ := running(of)
	locked(reflect.ValueOf(n.GlobalAccount()), "js", reflect.Pointer, func(js reflect.Value) { account = reflect.ValueOf(js.Interface()) })
	return account
}

func storesOf(of *Server) (stores []reflect.Value) {
	var streams []any
	locked(accountOf(of), "streams", reflect.Map, func(all reflect.Value) {
		for _, stream := range all.Seq2() {
			streams = append(streams, stream.Interface())
		}
	})
	for _, stream := range streams {
		if s, ok := stream.(interface{ Store() server.StreamStore }); ok {
			stores = append(stores, reflect.ValueOf(s.Store()))
		}
	}
	return stores
}

// evictBlocks reports whether a store had too many blocks in memory. It passes over a block that is locked:
// that may take as long as a sync.
func evictBlocks(store reflect.Value) bool {
	var blocks []reflect.Value // the newest first
	locked(store, "blks", reflect.Slice, func(all reflect.Value) {
		for i := all.Len() - 2; i >= 0; i-- {
			blocks = append(blocks, reflect.Indirect(all.Index(i)))
		}
	})
	if len(blocks) <= keptBlocks {
		return false
	}
	t := blocks[0].Type()
	mu, timer := fieldOf[sync.RWMutex](t, "mu"), fieldOf[*time.Timer](t, "ctmr")
	read, written := fieldOf[int64](t, "llts"), fieldOf[int64](t, "lwts")
	if mu == nil || timer == nil || read == nil || written == nil {
		return false
	}
	type use struct {
		block reflect.Value
		at    int64
	}
	var uses []use
	for _, b := range blocks {
		if mu(b).TryRLock() {
			if at := max(*read(b), *written(b)); at != 0 && *timer(b) != nil {
				uses = append(uses, use{b, at})
			}
			mu(b).RUnlock()
		}
	}
	slices.SortStableFunc(uses, func(a, b use) int { return cmp.Compare(b.at, a.at) })
	for _, u := range uses[min(keptBlocks, len(uses)):] {
		if b := u.block; mu(b).TryLock() {
			if *read(b), *written(b) = 0, 0; *timer(b) != nil {
				(*timer(b)).Reset(0)
			}
			mu(b).Unlock()
		}
	}
	return len(uses) > keptBlocks
}

// locked calls read with a field of the struct that p points to, under that struct's lock, if there are both.
func locked(p reflect.Value, name string, kind reflect.Kind, read func(reflect.Value)) {
	if p.Kind() != reflect.Pointer || p.Elem().Kind() != reflect.Struct {
		return
	}
	v := p.Elem()
	if mu, f := fieldOf[sync.RWMutex](v.Type(), "mu"), v.FieldByName(name); mu != nil && f.Kind() == kind {
		mu(v).RLock()
		defer mu(v).RUnlock()
		read(reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem())
	}
}

// fieldOf returns the access to a field of a struct, or nil if that has none of this name and type.
func fieldOf[T any](t reflect.Type, name string) func(reflect.Value) *T {
	if t.Kind() != reflect.Struct {
		return nil
	}
	f, ok := t.FieldByName(name)
	if !ok || f.Type != reflect.TypeFor[T]() || len(f.Index) != 1 {
		return nil
	}
	return func(v reflect.Value) *T { return (*T)(v.Field(f.Index[0]).Addr().UnsafePointer()) }
}
