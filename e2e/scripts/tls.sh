#!/bin/bash
# As root: gives PAY, BANK and a Java client new keys in three different ways, and connects them with mutual TLS.
set -e
pay=/var/mqm/qmgrs/PAY/ssl/key.kdb bank=/var/mqm/qmgrs/BANK/ssl/key.kdb
rm -f /var/mqm/qmgrs/{PAY,BANK}/ssl/key.* app.jks
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=CA -days 2 -keyout ca.key -out ca.crt
for db in $pay $bank; do runmqakm -keydb -create -db $db -type cms -pw passw0rd -stash; done
runmqckm -keydb -create -db app.jks -type jks -pw passw0rd

runmqakm -cert -create -db $pay -stashed -label ibmwebspheremqpay -dn CN=PAY,O=Example -size 2048 -expire 365
runmqakm -cert -extract -db $pay -stashed -label ibmwebspheremqpay -target pay.arm -format ascii
/opt/mqm/gskit8/bin/gsk8capicmd_64 -cert -add -db $pay -stashed -label ca -file ca.crt

runmqakm -certreq -create -db $bank -stashed -label ibmwebspheremqbank -dn CN=BANK,O=Example -file bank.csr
openssl x509 -req -in bank.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 -out bank.crt
runmqakm -cert -add -db $bank -stashed -label ca -file ca.crt
runmqakm -cert -receive -db $bank -stashed -file bank.crt
runmqakm -cert -add -db $bank -stashed -label pay -file pay.arm -trust enable

openssl req -new -newkey rsa:2048 -nodes -subj /CN=app -keyout app.key | openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -out app.crt
openssl pkcs12 -export -inkey app.key -in app.crt -certfile ca.crt -name app -keypbe NONE -passout pass:other -out app.p12
runmqckm -cert -import -file app.p12 -pw other -label app -type pkcs12 -target app.jks -target_pw passw0rd
runmqckm -cert -add -db app.jks -pw passw0rd -label pay -file pay.arm

chmod 640 $pay
runmqsc BANK <<'MQSC'
DEFINE CHANNEL(PAY.BANK) CHLTYPE(RCVR) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(REQUIRED) SSLPEER('CN=PAY,O=Example') REPLACE
REFRESH SECURITY TYPE(SSL)
MQSC
runmqsc PAY <<'MQSC'
DEFINE QLOCAL(BANK) USAGE(XMITQ) TRIGGER TRIGDATA(PAY.BANK) INITQ(SYSTEM.CHANNEL.INITQ) REPLACE
DEFINE QREMOTE(OUT) RNAME(IN) RQMNAME(BANK) DEFPSIST(YES) REPLACE
DEFINE CHANNEL(PAY.BANK) CHLTYPE(SDR) XMITQ(BANK) CONNAME('127.0.0.1(1415)') SHORTTMR(1) +
  SSLCIPH(ANY_TLS12_OR_HIGHER) SSLPEER('CN=BANK') REPLACE
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(REQUIRED) REPLACE
SET CHLAUTH(APP) TYPE(SSLPEERMAP) SSLPEER('CN=app') USERSRC(MAP) MCAUSER('nobody') ACTION(REPLACE)
REFRESH SECURITY TYPE(SSL)
MQSC
setmqaut -m PAY -t qmgr -p nobody +connect +inq
setmqaut -m PAY -t queue -n OUT -p nobody +put
