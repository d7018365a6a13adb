# Socket activation.
packaged_host
crtmqm -p 1414 QM1 >/dev/null
block systemd.md ListenStream >/etc/systemd/system/qmgrd@QM1.socket
systemctl daemon-reload
systemctl start qmgrd@QM1.socket
client() { timeout 60 qmgrd put QM1 Q --connect localhost:1414 --channel NONE </dev/null; }
prints 2540 client
unit_is QM1 "$running"
for _ in 1 2; do
  mqsc QM1 'STOP LISTENER(SYSTEM.LISTENER.TCP.1)'
  prints '2009|2538' client
  mqsc QM1 'START LISTENER(SYSTEM.LISTENER.TCP.1)'
  prints 2540 client
done
