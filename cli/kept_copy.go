package cli

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/atomicfile"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/dirsync"
	"github.com/askback/askback/internal/stored/upgrade"
)

// The files of a kept program. Releases share these names.
//
//	DIR/programs/NAME/program.exe   NAME is that of local.Writers, and begins with this file's digest
//	DIR/programs/NAME/settings      a random salt, and the record in JSON, sealed with AES-GCM
//	DIR/programs/NAME/arguments     format 7 had this instead; see upgrade.Arguments
//	DIR/programs/NAME/tried-*       see attempt
const (
	keptDir       = "programs"
	keptProgram   = "program.exe" // Windows needs the ending
	keptSettings  = "settings"
	keptArguments = "arguments"
	keptTried     = "tried-"

	// keptSecret names the job's optional secret that goes into the key. Without it the key follows
	// from the salt alone: the seal then finds damage and keeps values from being read by accident.
	keptSecret = "keep-program"
	saltSize   = 32
)

// A keptCopy is the directory of a kept program.
type keptCopy string

func (c keptCopy) path(file string) string { return filepath.Join(string(c), file) }

// write keeps the program of this process with its record.
func (c keptCopy) write(r record) error {
	if err := os.MkdirAll(string(c), 0o700); err != nil {
		return err
	}
	if err := c.ensureProgram(); err != nil {
		return err
	}
	sealed, err := c.seal(r.withoutSecrets())
	if err != nil {
		return err
	}
	if err := atomicfile.Write(c.path(keptSettings), sealed, 0o600); err != nil {
		return err
	}
	all := filepath.Dir(string(c))
	return errors.Join(dirsync.Sync(string(c)), dirsync.Sync(all), dirsync.Sync(filepath.Dir(all)))
}

// read returns the record, if it and the program are intact. Split parses the arguments of release 0.3.
func (c keptCopy) read(split func([]string) []setting) (record, error) {
	sealed, err := os.ReadFile(c.path(keptSettings))
	var r record
	switch {
	case err == nil:
		r, err = c.unseal(sealed)
	case errors.Is(err, fs.ErrNotExist):
		r, err = c.readArguments(split, err)
	}
	if err != nil {
		return record{}, err
	}
	return r, c.ensureProgram()
}

// readArguments reads what release 0.3 has kept. That has no checksum, so only its form is checked.
// Without --keep-program the program would not drain, but run as the job.
func (c keptCopy) readArguments(split func([]string) []setting, missing error) (record, error) {
	text, err := os.ReadFile(c.path(keptArguments))
	if errors.Is(err, fs.ErrNotExist) {
		return record{}, missing
	}
	if err != nil {
		return record{}, err
	}
	args, whole := upgrade.Arguments(text)
	r := record{Settings: split(args)}
	if !whole || r.words("--keep-program", false) == nil || r.words("--dir", false) == nil {
		return record{}, fmt.Errorf("%s is damaged", c.path(keptArguments))
	}
	return r, nil
}

// ensureProgram checks the executable. If that of this process is the same one, it replaces a
// damaged or missing copy.
func (c keptCopy) ensureProgram() error {
	want, _, _ := strings.Cut(filepath.Base(string(c)), "-")
	err := checkDigest(c.path(keptProgram), want)
	if err == nil || want != build.Program() {
		return err
	}
	self, err := build.OpenProgram()
	if err != nil {
		return err
	}
	err = atomicfile.Fill(c.path(keptProgram), 0o700, func(file *os.File) error {
		_, err := io.Copy(file, self)
		return err
	})
	return errors.Join(err, self.Close())
}

func checkDigest(path, want string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	got, err := build.Digest(file)
	if err == nil && got != want {
		return fmt.Errorf("%s is damaged: its checksum is %s, and was %s", path, got, want)
	}
	return err
}

// seal encrypts a record. The seal covers the directory's name, so it fits no other program.
func (c keptCopy) seal(r record) ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	secret, err := sealSecret()
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // it never fails
	aead, err := newAEAD(secret, salt)
	if err != nil {
		return nil, err
	}
	return slices.Concat(salt, aead.Seal(nil, nil, text, []byte(filepath.Base(string(c))))), nil
}

func (c keptCopy) unseal(sealed []byte) (record, error) {
	secret, err := sealSecret()
	if err != nil {
		return record{}, err
	}
	salt := sealed[:min(len(sealed), saltSize)]
	for _, key := range [][]byte{secret, nil} { // the secret may be new
		aead, err := newAEAD(key, salt)
		if err != nil {
			return record{}, err
		}
		text, err := aead.Open(nil, nil, sealed[len(salt):], []byte(filepath.Base(string(c))))
		if err == nil {
			var r record
			err = json.Unmarshal(text, &r)
			return r, err
		}
	}
	return record{}, fmt.Errorf("%s is damaged, or was sealed with another secret %q", c.path(keptSettings), keptSecret)
}

// sealSecret returns the secret keptSecret; nil if the job has none.
func sealSecret() ([]byte, error) {
	secret, err := askback.Secret(keptSecret)
	if errors.Is(err, askback.ErrNoSecret) {
		return nil, nil
	}
	return secret, err
}

func newAEAD(secret, salt []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, slices.Concat(salt, secret), nil, "askback kept settings 1", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
