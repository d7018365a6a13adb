for qm in ALONE CONNECTED; do
  eventually unit_is $qm "$running"
  survivors $qm Immediate reboot
done
