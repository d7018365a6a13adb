start QM1
#> trigmon
eventually grep -x bill billed.txt
runmqsc QM1 <<<'DEFINE QLOCAL(MY.DLQ)'
listing INPUTQ | qmgrd dlqhandler QM1
