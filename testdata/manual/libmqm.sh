. "$REPOSITORY/e2e/mqi/bindings.sh"
for tool in cc cobc npm; do requires REQUIRE_MQI command -v $tool; done
requires REQUIRE_MQI have_python
python3() { command "$python" "$@"; }
make() { MAKEFLAGS= command make -s -C "$REPOSITORY" -o build "$@" MQM_DIR="$PWD/bin/mqm"; }
export npm_config_prefer_offline=true npm_config_audit=false npm_config_update_notifier=false
copy_examples mqi
#> MQ_CONNECT_TYPE=CLIENT
prints '2035 \(MQRC_NOT_AUTHORIZED\)' ./hello QM1 DEV.QUEUE.1
