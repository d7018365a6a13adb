# strmqm, endmqm and dltmqm with a unit.
packaged_host
in_unit() { prints "\"pid\":$(property "$1" MainPID)," qmgrd status "$2" --json; }

systemctl start qmgrd@QM1
exits 5 strmqm QM1
endmqm -i QM1 >/dev/null
strmqm QM1 >/dev/null
in_unit QM1 QM1
qmgrd stop QM1 -p -w
qmgrd start QM1 --detach
in_unit QM1 QM1
systemctl stop qmgrd@QM1
prints 'Ended immediately' dspmq

prints 'run sudo systemctl start qmgrd@QM1' setpriv --reuid qmgrd --regid qmgrd --init-groups strmqm QM1
prints 'sudo systemctl edit qmgrd@QM1' strmqm -ns QM1
unit_is QM1 "$ended"

# While it runs in the foreground, the unit fails once. It does not bring the queue manager back after endmqm.
qmgrd start QM1 >/dev/null 2>&1 &
eventually prints 'STATUS\(Running' dspmq
exits 1 systemctl start qmgrd@QM1
endmqm -i QM1 >/dev/null
sleep 3 # RestartSec
unit_is QM1 'failed exit-code 0'
prints 'Ended immediately' dspmq

# An enabled unit that has never run, with a name that systemd escapes.
crtmqm 'A/B%' >/dev/null
instance=$(systemd-escape 'A/B%')
systemctl -q enable "qmgrd@$instance"
strmqm 'A/B%' >/dev/null
in_unit "$instance" 'A/B%'
systemctl -q disable "qmgrd@$instance"
endmqm -i 'A/B%' >/dev/null
strmqm 'A/B%' >/dev/null
in_unit "$instance" 'A/B%'

prints 'run sudo systemctl disable --now qmgrd@QM1' dltmqm QM1
systemctl start qmgrd@qm1
eventually prints 'qm1 did not exist and was created' journalctl -p warning -u qmgrd@qm1
