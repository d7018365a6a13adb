# systemctl status and the journal.
packaged_host
crtmqm -p 1414 HOLDER >/dev/null
crtmqm -p 1414 QM1 >/dev/null
systemctl start qmgrd@HOLDER
systemctl start qmgrd@QM1
prints 'Status: "Running; listener SYSTEM.LISTENER.TCP.1 cannot bind :1414' systemctl status qmgrd@QM1
eventually prints '^\{"message":"listener SYSTEM.LISTENER.TCP.1 cannot bind' journalctl -o cat -p err -u qmgrd@QM1
systemctl stop qmgrd@HOLDER
eventually status_is QM1 '^Running$'
prints 2540 qmgrd put QM1 Q --connect localhost:1414 --channel NONE

endmqm -i QM1 >/dev/null
echo garbage >>/var/lib/qmgrd/QM1/qm.ini
prints 'qm.ini:[0-9]+' strmqm QM1
eventually prints '^\{"message":"qmgrd: .*qm.ini:[0-9]+' journalctl -o cat -p err -u qmgrd@QM1
eventually prints 'systemd is about to start it again' endmqm QM1
