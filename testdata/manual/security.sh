#> getting-started.md --connect
#> openssl
refused --tls-ca "$SSL/qm1.crt"
#> SERIALNUMBER
put() { qmgrd put QM1 ORDERS --connect localhost:1414 --channel APP.SVRCONN --user app --password-file password --tls-ca "$SSL/qm1.crt" <<<hi; }
runmqsc QM1 <<<"ALTER CHANNEL(APP.SVRCONN) CHLTYPE(SVRCONN) SCYEXIT('exit(check)')"
prints 2537 put
listing FailClosed >>data/QM1/qm.ini
restart
put
refused --tls-ca "$SSL/qm1.crt"
