start HUB1 --listen hub1.example:1414
start HUB2 --listen hub2.example:1414
start PARIS --listen paris.example:1414
#> REPOS(SALES)
runmqsc HUB2 <<'END'
ALTER QMGR REPOS(SALES)
DEFINE CHANNEL(SALES.HUB2) CHLTYPE(CLUSRCVR) CLUSTER(SALES) CONNAME('hub2.example(1414)')
DEFINE CHANNEL(SALES.HUB1) CHLTYPE(CLUSSDR) CLUSTER(SALES) CONNAME('hub1.example(1414)')
END
#> QLOCAL(ORDERS)
eventually displays HUB2 'DISPLAY QCLUSTER(*)' 'QUEUE\(ORDERS\)'
#> strmqm QM2
qm2$ eventually displays QM2 'DISPLAY CLUSQMGR(*)' 'CLUSQMGR\(QM1\)'
