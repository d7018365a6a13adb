# qmgrd stands in for IBM MQ, and writes the two files.
on old
start QM1
runmqsc QM1 <<<'DEFINE QLOCAL(ORDERS)'
qmgrd put QM1 ORDERS <<<hello
dmpmqcfg -m QM1 -a >qm1.mqsc
dmpmqmsg -m QM1 -i ORDERS -f orders.txt
on
#> runmqsc -v
requires REQUIRE_JAVA command -v keytool
export JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1
mkdir -p data/QM1/ssl
cd data/QM1/ssl
keytool -genkeypair -keyalg EC -alias qm1 -dname CN=QM1 -keystore key.jks -storetype JKS -storepass old-password -keypass old-password
#> KEYRPWD
cd "$TMPDIR"
#> dmpmqmsg
prints '^hello$' qmgrd get QM1 ORDERS
