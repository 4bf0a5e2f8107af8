package supervisor

import (
	"fmt"
	"os"
	"os/user"
	"strconv"
)

// An owner is the user that workers are; nil is the supervisor's own.
type owner struct {
	name     string
	uid, gid uint32
}

// workerUsers are tried in that order when root names none.
var workerUsers = []string{"askback-worker", "nobody"}

// ownerOf returns the user to run workers as. Keys are whether the supervisor has any that a worker of its own user could
// read.
func ownerOf(runAs string, keys bool) (*owner, error) {
	if os.Geteuid() != 0 {
		return nil, checkOwnUser(runAs, keys)
	}
	try := workerUsers
	if runAs != "" {
		try = []string{runAs}
	}
	for _, name := range try {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, err1 := strconv.ParseUint(u.Uid, 10, 32)
		gid, err2 := strconv.ParseUint(u.Gid, 10, 32)
		if err1 == nil && err2 == nil {
			return &owner{name, uint32(uid), uint32(gid)}, nil
		}
	}
	return nil, fmt.Errorf("%w: --run-as: there is no user %s to run workers as: make it, or name another", ErrConfig, try[0])
}

// checkOwnUser returns an error unless workers may run as the supervisor's own user, which is not root.
func checkOwnUser(runAs string, keys bool) error {
	me, err := user.Current()
	name := strconv.Itoa(os.Geteuid()) // the user of a container often has no other
	if runAs != "" && runAs != name && (err != nil || me.Username != runAs) {
		return fmt.Errorf("%w: --run-as %s: only root can run workers as another user", ErrConfig, runAs)
	}
	if runAs != "" || !keys {
		return nil
	}
	if err == nil {
		name = me.Username
	}
	return fmt.Errorf("%w: --run-as is not set: this supervisor is not root, so workers are its own user %s and can read its credentials: "+
		"start it as root, or accept that with --run-as %[2]s", ErrConfig, name)
}

// own makes directories of a worker's own. Their parents stay the supervisor's.
func (o *owner) own(paths ...string) error {
	for _, path := range paths {
		if err := os.Mkdir(path, 0o700); err != nil {
			if os.IsExist(err) {
				continue
			}
			return err
		}
		if o == nil {
			continue
		}
		if err := os.Lchown(path, int(o.uid), int(o.gid)); err != nil {
			return err
		}
	}
	return nil
}
