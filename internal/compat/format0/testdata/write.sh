#!/bin/sh
# Writes the fixtures of format 0 anew, with the code of commit 3665355. It needs the history of
# this repository, and PostgreSQL. Run it from anywhere.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git -C "$(git -C "$here" rev-parse --show-toplevel)" archive 3665355 | tar -x -C "$old"
cp -R "$here/writer" "$old/writer"
cd "$old"
FIXTURES=$here go test -count=1 ./writer "$@"
