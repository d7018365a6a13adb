#> TREELIFE(5)
eventually displays QM1 'DISPLAY PUBSUB TPCOUNT' 'TPCOUNT\(4\)'
#> TREELIFE(900)
runmqsc QM1 <<<"DEFINE TOPIC(ORDERS) TOPICSTR('orders/new'); DEFINE SUB('orders.old') TOPICSTR('orders/old') DESTCLAS(MANAGED)"
qmgrd publish QM1 orders/1 --retain <<<sold
{ echo open; sleep 600; } | qmgrd publish QM1 orders/2 &
eventually displays QM1 "DISPLAY TPSTATUS('orders/2') PUBCOUNT" 'PUBCOUNT\(1\)'
#> TREELIFE(1)
for qm in HUB SHOP OFFICE; do eventually displays $qm 'DISPLAY PUBSUB TYPE(LOCAL) TPCOUNT' 'TPCOUNT\(4\)'; done
