#> --dev
answers 401 /qmgrd/queues
listing HTTPS: >>data/QM1/qm.ini
restart
admits_only_admin
