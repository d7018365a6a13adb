# Installs the programs that .ci/run needs and that are missing. To be sourced.
# shellcheck shell=bash
PATH=$PATH:/usr/sbin:${CARGO_HOME:-$HOME/.cargo}/bin
sudo=; [ "$(id -u)" = 0 ] || sudo=sudo
updated=
# again COMMAND …: what needs the network has three attempts.
again() {
  "$@" || { sleep 10; "$@"; } || { sleep 30; "$@"; }
}
apt() { $sudo env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 "$@"; }
need() { # need COMMAND PACKAGE: installs PACKAGE where COMMAND is missing
  command -v "$1" >/dev/null && return
  command -v apt-get >/dev/null || { echo "ci: $1 is missing and there is no apt-get to install $2" >&2; exit 1; }
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  again apt install -qy --no-install-recommends "$2"
  command -v "$1" >/dev/null || { echo "ci: $2 is installed but $1 is still missing" >&2; exit 1; }
}
need make make
need git git
need curl curl
need go golang-go
need javac default-jdk-headless
need mvn maven
need node nodejs
need npm npm
need chromium chromium
need jq jq
need mypy mypy
need openssl openssl
need ip iproute2
need gcc build-essential
need c++ build-essential
need clang-format clang-format
need cppcheck cppcheck
need cobc gnucobol3
need valgrind valgrind
if ! command -v cargo >/dev/null; then # Debian 12 has cargo 1.85 or later only as cargo-web
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  if apt-cache show cargo-web 2>/dev/null | grep '^Package:' >/dev/null; then need cargo cargo-web; else need cargo cargo; fi
fi
need /usr/bin/python3-config python3-dev
if ! /usr/bin/python3 -c 'import ensurepip' 2>/dev/null; then
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  again apt install -qy --no-install-recommends python3-venv
fi
need mkfs.xfs xfsprogs
need mkfs.btrfs btrfs-progs
need mkfs.ext4 e2fsprogs
need nft nftables
need vde_switch vde-switch
need wirefilter vde-wirefilter
if ! /usr/bin/python3 -c 'import proton' 2>/dev/null || ! compgen -G '/usr/lib/*/sasl2/libplain.so*' >/dev/null; then
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  again apt install -qy --no-install-recommends python3-qpid-proton libsasl2-modules
fi
if ! /usr/bin/python3 -c 'import pytest' 2>/dev/null; then
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  again apt install -qy --no-install-recommends python3-pytest
fi
command -v slapd >/dev/null || echo 'slapd slapd/no_configuration boolean true' | $sudo debconf-set-selections # no service
need slapd slapd
if ! command -v promtool >/dev/null || ! command -v prometheus >/dev/null; then
  tools=$(mktemp -d) # unpacked, because installing Prometheus would start its service
  [ -n "$updated" ] || again apt update -q
  (cd "$tools" && again apt-get download prometheus && dpkg-deb -x ./prometheus_*.deb .)
  [ -e "$tools/usr/bin/promtool" ] || (cd "$tools" && again apt-get download promtool && dpkg-deb -x ./promtool_*.deb .)
  $sudo install "$tools"/usr/bin/{prometheus,promtool} /usr/local/bin/
  rm -rf "$tools"
fi
if ! command -v helm >/dev/null; then # Debian has no package, and compiling it takes minutes
  tools=$(mktemp -d)
  if ! command -v micromamba >/dev/null || ! micromamba create -qy -p "$tools/helm" --override-channels -c conda-forge kubernetes-helm=4; then
    again env GOTOOLCHAIN=auto GOBIN="$tools/helm/bin" go install helm.sh/helm/v4/cmd/helm@v4.2.4
  fi
  $sudo install "$tools/helm/bin/helm" /usr/local/bin/
  rm -rf "$tools"
fi
if ${full:-false} && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; then
  echo 'create_main_cluster = false' | $sudo install -D -m 0644 /dev/stdin /etc/postgresql-common/createcluster.d/qmgrd-ci.conf # no service
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  again apt install -qy --no-install-recommends postgresql
fi
if ${full:-false} && ! { command -v samba >/dev/null && [ -d /usr/share/samba/setup ]; }; then
  for unit in smbd nmbd winbind samba-ad-dc; do # no service
    [ ! -d /run/systemd/system ] || $sudo systemctl mask $unit.service
  done
  [ -n "$updated" ] || { again apt update -q; updated=1; }
  samba=(samba samba-ad-provision samba-dsdb-modules samba-vfs-modules)
  if apt-cache show samba-ad-dc 2>/dev/null | grep '^Package:' >/dev/null; then samba+=(samba-ad-dc); fi # Debian 13 has the server there
  again apt install -qy --no-install-recommends "${samba[@]}"
fi
