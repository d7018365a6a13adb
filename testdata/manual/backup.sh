start QM1
runmqsc QM1 <<<'DEFINE QLOCAL(ORDERS) DEFPSIST(YES)'
qmgrd put QM1 ORDERS <<<'order 1'
#> restore --verify
spare$ qmgrd restore qm1.bak
spare$ qmgrd start QM1 --detach
spare$ prints '^order 1$' qmgrd get QM1 ORDERS
