#!/usr/bin/env bash
# Writes format2.zip: two data directories of the first release, one stopped cleanly and one killed.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
git -C "$here/../.." archive 94ded9e | tar -x -C "$tmp"
cd "$tmp"
cp "$here/write_test.go" internal/qmgr/
go test -c -o write ./internal/qmgr
FIXTURE=$tmp/stopped ./write -test.run TestWriteFixture
FIXTURE=$tmp/killed END=killed ./write -test.run TestWriteFixture || [ $? = 137 ]
python3 -m zipfile -c "$here/format2.zip" stopped killed
