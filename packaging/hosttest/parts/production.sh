# docs/production.md and docs/upgrade.md on a packaged host, as root.
clear_host
dpkg -i older.deb >/dev/null 2>&1
follow production.md 'systemctl enable'
cd /etc/qmgrd
new_key . ca 999
new_key . qm1 90 -CA ca.crt -CAkey ca.key
new_key renewed qm1 180 -CA ca.crt -CAkey ca.key
for text in 'cat >qm1.mqsc' 'user add' 'restore --verify' renewed/qm1.key; do
  commands=$(block production.md "$text")
  eval "$commands" >/tmp/followed
  echo "ran the block of production.md with: $text"
done
umask 022
unit_is QM1 "$running"

renewed_key_is_used() {
  status_is QM1 '^Running$'
  [ "$(openssl s_client -connect localhost:9443 </dev/null 2>/dev/null | openssl x509)" = "$(cat /etc/qmgrd/renewed/qm1.crt)" ]
  echo hello | qmgrd put QM1 APP.ORDERS --connect localhost:1414 --channel APP --tls-ca /etc/qmgrd/ca.crt --user orders --password-file /etc/qmgrd/orders.password
}
renewed_key_is_used

# A key that was installed without its owner is reported, and strmqm repairs it.
install -m 600 -t /var/lib/qmgrd/QM1/ssl renewed/qm1.key
remedy='qm1.key belongs to root .* run chown qmgrd /var/lib/qmgrd/QM1/ssl/qm1.key'
prints "$remedy" sh -c "echo 'REFRESH SECURITY TYPE(SSL)' | runmqsc QM1 | tr -s '\n ' ' '"
systemctl restart qmgrd@QM1
status_is QM1 "^Running; keys and certificates cannot be read: .*$remedy"
endmqm -i QM1 >/dev/null
strmqm QM1 >/dev/null
renewed_key_is_used

cd /src
rm -rf /var/backups/QM1
follow upgrade.md 'apt install'
[ "$(dpkg-query -W -f '${Version}' qmgrd)" = "$(dpkg-deb -f dist/*.deb Version)" ]
renewed_key_is_used
[ "$(qmgrd get QM1 APP.ORDERS | wc -l)" = 4 ]
