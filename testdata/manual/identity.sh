#> getting-started.md --connect
echo "$DIRECTORY_PASSWORD" >password
echo "$ISSUER_CA" >issuer-ca.pem
#> IDPWLDAP
refused
prints buyer qmgrd get QM1 ORDERS --json
#> JWKS
refused
