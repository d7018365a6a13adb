start QM1
echo 'DEFINE QLOCAL(ORDERS)' >objects.mqsc
