# issue DIRECTORY DAYS stands in for the certificate authority.
new_key=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
"${new_key[@]}" -days 999 -subj /CN=CA -keyout ca.key -out ca.crt
issue() {
  mkdir -p "$1"
  "${new_key[@]}" -days "$2" -subj /CN=QM1 -addext subjectAltName=DNS:localhost -CA ca.crt -CAkey ca.key -keyout "$1/qm1.key" -out "$1/qm1.crt"
}
issue . 90
issue renewed 180
#> restore --verify
refused --channel APP --tls-ca ca.crt
answers 200 /qmgrd/queues --cacert ca.crt -u "admin:$(cat admin.password)"
#> renewed
grep -qxF "$(openssl x509 -in renewed/qm1.crt -noout -enddate)" output
