requires_proton
requires REQUIRE_AMQP_CLIENTS command -v npm
requires_jars
export npm_config_prefer_offline=true npm_config_audit=false npm_config_update_notifier=false
copy_examples python node jms
start QM1
#> amqp.md send.py
#> Send.java
prints '^hello$' qmgrd get QM1 ORDERS
on developer
MQ_APP_PASSWORD=passw0rd start QM1 --dev --listen 127.0.0.1:1414
cd "$REPOSITORY"
#> go run
prints '^hello$' qmgrd get QM1 DEV.QUEUE.1
