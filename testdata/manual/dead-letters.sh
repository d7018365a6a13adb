#> --reason MQRC_Q_FULL
runmqsc QM1 <<<'DEFINE QLOCAL(MY.DLQ)'
listing INPUTQ | qmgrd dlqhandler QM1
