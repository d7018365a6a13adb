start QM1 --listen 127.0.0.1:1414
start QM2
qmgrd user add QM1 admin --group mqm <<<passw0rd
runmqsc QM2 <<<'DEFINE QLOCAL(ORDERS)'
runmqsc QM1 <<'END'
DEFINE QLOCAL(ORDERS) DEFPSIST(YES)
DEFINE QLOCAL(DLQ)
DEFINE CHANNEL(ADMIN) CHLTYPE(SVRCONN)
SET CHLAUTH(ADMIN) TYPE(BLOCKUSER) USERLIST('nobody')
REFRESH SECURITY
END
qmgrd put QM1 ORDERS <<<'order 1'
qmgrd put QM1 DLQ <<<$'order 4711\norder 2'
#> MQSERVER
[ "$(qmgrd get QM2 ORDERS | xargs)" = 'order 1 order 1 order 4711' ]
