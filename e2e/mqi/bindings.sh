# Installs the language bindings from their registries into a cache. To be sourced.
# shellcheck shell=bash
cache=${XDG_CACHE_HOME:-$HOME/.cache}/qmgrd-mqi

# cached VARIABLE KEY COMMAND... sets the variable to a directory in which the command has succeeded once for that key.
cached() {
  local dir
  dir=$cache/$1-$(sha256sum <<<"${*:2}" | cut -c1-16)
  printf -v "$1" %s "$dir"
  mkdir -p "$cache" && (
    flock 9
    for _ in 1 2 3; do
      [ -e "$dir/.complete" ] || (rm -rf "$dir" && mkdir "$dir" && cd "$dir" && "${@:3}" >&2 && touch .complete) || sleep 5
    done
    [ -e "$dir/.complete" ]
  ) 9>"$dir.lock"
}

# have_python sets $python to an interpreter that can create virtual environments.
have_python() {
  for python in python3 /usr/bin/python3; do
    "$python" -c 'import ensurepip, venv' 2>/dev/null && return
  done
  return 1
}

venv() { "$python" -m venv . && bin/pip install --quiet --disable-pip-version-check "$@"; }

install_ibmmq() { cached ibmmq "$("$python" -V)" venv --only-binary ibmmq ibmmq==2.1.2 gunicorn==27.0.1; }

# pymqi is compiled against the headers in $MQM, and again whenever they change.
install_pymqi() {
  MQ_FILE_PATH=$MQM cached pymqi "$("$python" -V; cat "$MQM"/inc/*.h | sha256sum)" venv --no-cache-dir --use-pep517 pymqi==1.12.13
}

# Go's build cache depends on the paths in the cgo flags, and not on the files there. So their content decides the path of a copy.
cgo_files() { "$@" "$MQM"/inc/*.h "$MQM"/lib64/*.so; }
install_cgo_files() { cached cgo "$(cgo_files cat | sha256sum)" cgo_files cp -t .; }

# Without MQIJS_NOREDIST the package would download IBM's library.
install_node() { MQIJS_NOREDIST=1 cached nodejs "$(node --version)" npm install --prefix . --no-audit --no-fund --loglevel error ibmmq@2.1.9; }
