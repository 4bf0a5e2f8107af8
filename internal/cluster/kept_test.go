package cluster_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
)

func sealedDeploy(key string, names ...string) cluster.Deploy {
	return cluster.Deploy{Nonce: key, Sealed: &cluster.Sealed{Key: key, Names: names, Box: []byte(key)}}
}

// A record whose secrets are those of its own submission stores them only once.
func TestOwnSecretsKeepTheirForm(t *testing.T) {
	d := sealedDeploy("second", "db", "token")
	d = d.WithSecrets(d.Secrets().Over(sealedDeploy("first", "db").Secrets()))
	if d.Kept != nil || d.Sealed.Key != "second" || d.Secrets().ID != d.Sealed.ID() {
		t.Errorf("%+v", d)
	}
}

func TestRetiredSecretsCannotBeOpened(t *testing.T) {
	first := sealedDeploy("first", "db", "token")
	d := first.WithSecrets(sealedDeploy("second", "token").Secrets().Over(first.Secrets()))
	if d.Sealed.Key != "" || string(d.Sealed.Box) != "first" {
		t.Errorf("the retired token can be opened without the list of boxes, or the signature breaks: %+v", *d.Sealed)
	}
	k := d.Secrets()
	if !slices.Equal(k.Boxes[0].Sealed.Names, []string{"db"}) || !slices.Equal(k.Names(), []string{"db", "token"}) {
		t.Errorf("%+v", k)
	}
	if k.ID == first.Secrets().ID || len(first.Sealed.Names) != 2 {
		t.Errorf("the ID has stayed, or the earlier record has changed: %q, %v", k.ID, first.Sealed)
	}
	if k = sealedDeploy("third", "db").Secrets().Over(k); len(k.Boxes) != 2 || k.Boxes[0].Sealed.Key != "second" {
		t.Errorf("a box without names is kept: %+v", k)
	}
	if none := d.WithSecrets(k.Without([]string{"db", "token"})).Secrets(); none.ID != "" || none.Boxes != nil {
		t.Errorf("removed secrets return: %+v", none)
	}
}

// The retired key of secrets would open the old box with its sender's key.
func TestResealedSecretsLeaveNoKey(t *testing.T) {
	d := sealedDeploy("first", "db")
	d.Sealed.Key = "SENDER"
	again := sealedDeploy("second", "db").Secrets()
	again.ID = d.Secrets().ID
	stored, err := json.Marshal(d.WithSecrets(again))
	if err != nil || strings.Contains(string(stored), "SENDER") {
		t.Errorf("%s, %v", stored, err)
	}
}
