# docs/systemd.md, from make install. The guest has no Go: the programs are already built, and go does nothing.
clear_host
dpkg -P qmgrd >/dev/null 2>&1
ln -sf /bin/true /usr/local/bin/go
follow systemd.md 'make install'
follow systemd.md 'enable --now'
grep -q 'QMNAME(QM1)' /tmp/followed
grep -q 'queue manager QM1 is ready' /tmp/followed
follow systemd.md groupadd
follow systemd.md 'export QMGRD_DATA'
grep -q 'QMNAME(QM1)' /tmp/followed
block systemd.md MemoryMax | drop_in QM1
systemctl restart qmgrd@QM1
prints '^401$' curl -sk -o /dev/null -w '%{http_code}' https://localhost:9443/qmgrd/queues
clear_host
rm /usr/local/bin/{go,qmgrd,runmqsc} /lib/systemd/system/qmgrd@.service
