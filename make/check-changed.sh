#!/usr/bin/env bash
# check-changed.sh COMMIT [FLAG …]: vets and tests the packages whose files differ from COMMIT. The flags are for go test.
set -euo pipefail
cd "$(dirname "$0")/.."

# packages_of FILE prints the packages that test a file. Some features have their tests below testnet.
packages_of() {
  case $1 in
  testdata/script/*) echo ./cmd/qmgrd ;;
  cmd/qmgrd/*) printf '%s\n' ./cmd/qmgrd ./internal/tests/testnet/programs ;;
  internal/server/amqp/* | internal/wire/amqp/*) echo ./internal/tests/testnet/amqpclients ;;
  internal/server/mqtt/* | internal/wire/mqtt/*) echo ./internal/tests/testnet/mqttclients ;;
  internal/server/portchannel/*) printf '%s\n' ./internal/tests/testnet/{amqp,mqtt}clients ;;
  internal/network/channel/*) echo ./internal/tests/testnet/channels ;;
  internal/network/cluster/*) echo ./internal/tests/testnet/clusters ;;
  internal/daemon/nativeha/*) echo ./internal/tests/testnet/replicated ;;
  internal/store/backup/* | internal/qmgr/changelog/* | internal/admin/monitor/* | internal/qmgr/trace/*) echo ./internal/tests/testnet/operations ;;
  esac
  local dir=${1%%/testdata/*}
  until [ "$dir" = . ] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
  case $dir in cmd/* | internal/* | mq | mq/*) echo "./$dir" ;; esac
}

changed=$(git diff --name-only --no-renames "$1" -- && git ls-files --others --exclude-standard)
packages=$({ echo ./internal/tests/lint; while read -r file; do packages_of "${file:-.}"; done <<<"$changed"; } | sort -u)
set -x
# shellcheck disable=SC2086 # one word for each package
"${GO:-go}" vet $packages && "${GO:-go}" test -vet=off -timeout 40m "${@:2}" $packages
