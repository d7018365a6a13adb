start QM1
runmqsc QM1 <<<'DEFINE QLOCAL(ORDERS) DEFPSIST(YES)'
qmgrd put QM1 ORDERS <<<'order 1'
#> qmgrd start
spare$ prints '^order 1$' qmgrd get QM1 ORDERS
