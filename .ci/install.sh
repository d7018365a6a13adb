# Installs the programs that the steps of .ci/run need, where they are missing. To be sourced: `provide java node`.
# shellcheck shell=bash
PATH=$PATH:/usr/sbin:${CARGO_HOME:-$HOME/.cargo}/bin
sudo=; [ "$(id -u)" = 0 ] || sudo=sudo
updated=

# again COMMAND …: what needs the network has three attempts.
again() {
  "$@" || { sleep 10; "$@"; } || { sleep 30; "$@"; }
}
apt() { $sudo env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 "$@"; }
update() {
  command -v apt-get >/dev/null || { echo "ci: there is no apt-get to install $*" >&2; exit 1; }
  [ -n "$updated" ] || again apt update -q
  updated=1
}
packages() {
  update "$@"
  again apt install -qy --no-install-recommends "$@"
}
available() {
  update "$1"
  apt-cache show "$1" 2>/dev/null | grep '^Package:' >/dev/null
}
need() { # need COMMAND PACKAGE
  command -v "$1" >/dev/null && return
  packages "$2"
  command -v "$1" >/dev/null || { echo "ci: $2 is installed but $1 is still missing" >&2; exit 1; }
}
need_python() { # need_python MODULE PACKAGE
  /usr/bin/python3 -c "import $1" 2>/dev/null || packages "$2"
}

provide() {
  local tools
  for tools; do "provide_$tools"; done
}
provide_go() {
  need make make
  need git git
  need go golang-go
}
provide_shell() { # for the guides and the scripts of e2e
  need curl curl
  need jq jq
  need openssl openssl
  need ip iproute2
  need pgrep procps
  need python3 python3
}
provide_java() {
  if ! javac --release 25 --version >/dev/null 2>&1; then
    echo "ci: install a JDK for Java 25 or later" >&2
    exit 1
  fi
  need mvn maven
}
provide_node() {
  need node nodejs
  need npm npm
  if ! node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'; then
    echo "ci: install Node.js 26 or later; this is $(node --version)" >&2
    exit 1
  fi
}
provide_browser() { need chromium chromium; }
provide_linters() {
  need mypy mypy
  need clang-format clang-format
  need cppcheck cppcheck
}
provide_cc() {
  need gcc build-essential
  need c++ build-essential
}
provide_bindings() { # the users of the C library
  need cobc gnucobol3
  need valgrind valgrind
  need /usr/bin/python3-config python3-dev
  need_python ensurepip python3-venv
}
provide_rust() {
  if ! command -v cargo >/dev/null; then # Debian 12 has cargo 1.85 or later only as cargo-web
    if available cargo-web; then need cargo cargo-web; else need cargo cargo; fi
  fi
  # This runs here because rustup installs cargo for one user only. After a failure only e2e-mqi fails, and the other checks still run.
  again e2e/mqi/fetch-crates || true
}
provide_disks() {
  need mkfs.xfs xfsprogs
  need mkfs.btrfs btrfs-progs
  need mkfs.ext4 e2fsprogs
}
provide_saslauthd() { need saslauthd sasl2-bin; } # Debian does not start it
provide_amqp() {
  need_python proton python3-qpid-proton
  need_python pytest python3-pytest
  compgen -G '/usr/lib/*/sasl2/libplain.so*' >/dev/null || packages libsasl2-modules
}
provide_mqtt() {
  need mosquitto_sub mosquitto-clients
  command -v mosquitto >/dev/null || [ ! -d /run/systemd/system ] || $sudo systemctl mask mosquitto.service # no service
  need mosquitto mosquitto
  /usr/bin/python3 -c 'import paho.mqtt' 2>/dev/null || packages python3-paho-mqtt
}
provide_ldap() {
  command -v slapd >/dev/null || echo 'slapd slapd/no_configuration boolean true' | $sudo debconf-set-selections # no service
  need slapd slapd
}
provide_nginx() {
  command -v nginx >/dev/null || [ ! -d /run/systemd/system ] || $sudo systemctl mask nginx.service # no service
  need nginx nginx
}
provide_prometheus() {
  command -v promtool >/dev/null && command -v prometheus >/dev/null && return
  local dir
  dir=$(mktemp -d) # unpacked, because installing Prometheus would start its service
  update prometheus
  (cd "$dir" && again apt-get download prometheus && dpkg-deb -x ./prometheus_*.deb .)
  [ -e "$dir/usr/bin/promtool" ] || (cd "$dir" && again apt-get download promtool && dpkg-deb -x ./promtool_*.deb .)
  $sudo install "$dir"/usr/bin/{prometheus,promtool} /usr/local/bin/
  rm -rf "$dir"
}
provide_helm() { # Debian has no package, and compiling it takes minutes
  command -v helm >/dev/null && return
  local dir
  dir=$(mktemp -d)
  if ! command -v micromamba >/dev/null || ! micromamba create -qy -p "$dir/helm" --override-channels -c conda-forge kubernetes-helm=4; then
    again env GOTOOLCHAIN=auto GOBIN="$dir/helm/bin" go install helm.sh/helm/v4/cmd/helm@v4.2.4
  fi
  $sudo install "$dir/helm/bin/helm" /usr/local/bin/
  rm -rf "$dir"
}
provide_postgresql() {
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null && return
  echo 'create_main_cluster = false' | $sudo install -D -m 0644 /dev/stdin /etc/postgresql-common/createcluster.d/qmgrd-ci.conf # no service
  packages postgresql
}
provide_samba() {
  command -v samba >/dev/null && [ -d /usr/share/samba/setup ] && return
  local unit samba=(samba samba-ad-provision samba-dsdb-modules samba-vfs-modules)
  for unit in smbd nmbd winbind samba-ad-dc; do # no service
    [ ! -d /run/systemd/system ] || $sudo systemctl mask $unit.service
  done
  if available samba-ad-dc; then samba+=(samba-ad-dc); fi # Debian 13 has the server there
  packages "${samba[@]}"
}
