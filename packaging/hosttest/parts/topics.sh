# Deep topics stay within MemoryMax: unused ones go early, and retained ones are refused.
packaged_host
drop_in QM1 <<<$'[Service]\nMemoryMax=96M'
systemctl start qmgrd@QM1
mqsc QM1 'DEFINE QLOCAL(Q)'
levels=$(printf '%10000s' '' | tr ' ' /)
for i in $(seq 15); do qmgrd publish QM1 "unused/$i$levels" <<<x; done
prints 'removed before TREELIFE' qmgrd topics QM1
accepted=0
while qmgrd publish QM1 "kept/$accepted$levels" --retain --persistent <<<x 2>/tmp/refusal; do
  accepted=$((accepted + 1))
  [ $accepted -lt 100 ]
done
grep -q 2071 /tmp/refusal
[ $accepted -ge 10 ]
qmgrd put QM1 Q <<<served
prints served qmgrd get QM1 Q
unit_is QM1 "$running"
systemctl restart qmgrd@QM1
prints " $accepted retained publications" qmgrd topics QM1 kept
unit_is QM1 "$running"
