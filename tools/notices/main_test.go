package main

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// A module passes with an allowed licence only, and the notice has its text.
func TestNotice(t *testing.T) {
	mit, err := os.ReadFile("../../LICENSE")
	if err != nil {
		t.Fatal(err)
	}
	of := func(name, text string) []module {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return []module{{Path: "example.com/m", Version: "v1.2.3", Dir: dir}}
	}
	text, err := notice(of("LICENSE.md", string(mit)))
	if err != nil || !strings.Contains(string(text), "example.com/m v1.2.3, ") || !strings.Contains(string(text), strings.TrimSpace(string(mit))) {
		t.Errorf("%s, %v", text, err)
	}
	for want, modules := range map[string][]module{
		"no licence is recognized": of("README", string(mit)),
		"has the licence AGPL-3.0": of("COPYING", agpl),
		"go mod download":          {{Path: "example.com/m", Dir: filepath.Join(t.TempDir(), "none")}},
	} {
		if _, err := notice(modules); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "example.com/m") {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// cobra imports mousetrap only on Windows, and pflag everywhere.
func TestLinkedOnAnyTarget(t *testing.T) {
	t.Chdir("../..")
	modules, err := linked("github.com/spf13/cobra")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range modules {
		got = append(got, path.Base(m.Path))
	}
	if strings.Join(got, " ") != "mousetrap cobra pflag" {
		t.Error(got)
	}
}

const agpl = `This program is free software: you can redistribute it and/or modify it under the terms of the GNU Affero General Public License as
published by the Free Software Foundation, either version 3 of the License, or (at your option) any later version.`
