# Written by qmgrd links. Read this file with the shell's dot command.
_qmgrd_setmqenv() {
	_qmgrd_home=/opt/mqm _qmgrd_remove= _qmgrd_libraries= _qmgrd_problem=
	# dash passes no arguments to a dot script, so "$@" would be those of the calling script.
	(set --; echo '[ $# = 1 ]' | . /dev/stdin x) 2>/dev/null || set --
	while [ $# -gt 0 ] && [ -z "$_qmgrd_problem" ]; do
		case $1 in
		-s) ;;
		-r) _qmgrd_remove=yes ;;
		-k | -l) _qmgrd_libraries=$1 ;;
		-m | -n | -p | -x)
			if [ -z "${2-}" ]; then _qmgrd_problem="option $1 needs a value"; break; fi
			case $1 in
			-m) "$_qmgrd_home/bin/dspmq" -m "$2" >/dev/null || _qmgrd_problem="queue manager $2 was not found" ;;
			-n) [ "$2" = Installation1 ] || _qmgrd_problem="the only installation is Installation1, not $2" ;;
			-p) [ "$2" -ef "$_qmgrd_home" ] || _qmgrd_problem="the only installation is in $_qmgrd_home, not $2" ;;
			-x) [ "$2" = 64 ] || _qmgrd_problem="only -x 64 is supported" ;;
			esac
			shift ;;
		*) _qmgrd_problem="argument $1 is not valid; use -s, -m QM, -n NAME, -p PATH, -r, -k, -l or -x 64" ;;
		esac
		shift
	done
	if [ -n "$_qmgrd_problem" ]; then
		echo "setmqenv: $_qmgrd_problem" >&2
		return 20
	fi
	_qmgrd_without "$PATH" "$_qmgrd_home/bin"
	if [ -n "$_qmgrd_remove" ]; then
		PATH=$_qmgrd_rest
		unset MQ_INSTALLATION_PATH
		[ ! -e /etc/qmgrd/mqm-layout ] || unset MQ_DATA_PATH MQ_INSTALLATION_NAME
	else
		export PATH="$_qmgrd_home/bin${_qmgrd_rest:+:$_qmgrd_rest}" MQ_INSTALLATION_PATH="$_qmgrd_home"
		[ ! -e /etc/qmgrd/mqm-layout ] || export MQ_DATA_PATH=/var/mqm MQ_INSTALLATION_NAME=Installation1
	fi
	_qmgrd_without "${LD_LIBRARY_PATH-}" "$_qmgrd_home/lib64"
	case $_qmgrd_remove$_qmgrd_libraries in
	yes*) [ -z "${LD_LIBRARY_PATH-}" ] || LD_LIBRARY_PATH=$_qmgrd_rest ;;
	-k) export LD_LIBRARY_PATH="$_qmgrd_home/lib64${_qmgrd_rest:+:$_qmgrd_rest}" ;;
	-l) export LD_LIBRARY_PATH="${_qmgrd_rest:+$_qmgrd_rest:}$_qmgrd_home/lib64" ;;
	esac
}

# Sets _qmgrd_rest to the search path $1 without the directory $2.
_qmgrd_without() {
	_qmgrd_rest=:$1:
	while case $_qmgrd_rest in *":$2:"*) ;; *) false ;; esac; do
		_qmgrd_rest=${_qmgrd_rest%%":$2:"*}:${_qmgrd_rest#*":$2:"}
	done
	_qmgrd_rest=${_qmgrd_rest#:}
	_qmgrd_rest=${_qmgrd_rest%:}
}

_qmgrd_setmqenv "$@"
