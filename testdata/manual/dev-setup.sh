#> --dev
prints hello qmgrd get QM1 DEV.QUEUE.1
refused --channel DEV.APP.SVRCONN
refused --channel DEV.ADMIN.SVRCONN
as_app() { qmgrd "$1" QM1 "$2" --connect 127.0.0.1:1414 --channel DEV.APP.SVRCONN --user app --password-file password <<<hi 2>&1; }
runmqsc --command 'DEFINE QLOCAL(ORDERS)' QM1
as_app publish dev//prices
uses=('put ORDERS' 'get SYSTEM.DEFAULT.MODEL.QUEUE' 'publish dev/prices')
for use in "${uses[@]}"; do { as_app $use || true; } | grep 2035; done
#> DEV.TOPICS
for use in "${uses[@]}"; do as_app $use; done
#> DEV.AMQP
requires_proton
MQ_USER=app MQ_PASSWORD=passw0rd python3 "$REPOSITORY/examples/python/send.py" amqp://127.0.0.1:5672 DEV.QUEUE.1 hello
prints hello qmgrd get QM1 DEV.QUEUE.1
