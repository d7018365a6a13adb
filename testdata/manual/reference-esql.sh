listing OrderTotal >order.esql
qmgrd flow check order.esql
