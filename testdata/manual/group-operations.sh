host1$ qmgrd create QM1 --qsg SHOP --group-listen host1.example:2414
host1$ qmgrd start QM1 --detach
cp host1/data/QM1/group/group.key .
host2$ qmgrd create QM2 --qsg SHOP --group-listen host2.example:2414 --group-join host1.example:2414 --group-key group.key
host2$ qmgrd start QM2 --detach
host2$ eventually displays QM2 'DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES) REPLACE' '^AMQ....I'
host2$ runmqsc QM2 <<<'DEFINE QLOCAL(ORDERS) QSGDISP(SHARED) CFSTRUCT(APP)'
host2$ qmgrd put QM2 ORDERS --persistent <<<hello
#> rekey QM1
if cmp -s host1/data/QM1/group/group.key group.key; then exit 1; fi
cp host1/data/QM1/group/group.key .
#> rekey QM2
host2$ eventually prints '^hello$' qmgrd browse QM2 ORDERS
#> group restore
host1$ eventually prints '^hello$' qmgrd browse QM1 ORDERS
