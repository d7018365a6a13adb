#> --dev
prints hello qmgrd get QM1 DEV.QUEUE.1
refused --channel DEV.APP.SVRCONN
refused --channel DEV.ADMIN.SVRCONN
