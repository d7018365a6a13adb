#> PARENT(HUB)
runmqsc HUB <<<"DEFINE QLOCAL(NEWS); DEFINE SUB(NEWS) TOPICSTR('news') DEST(NEWS)"
eventually displays QM1 'DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR' 'DESTQMGR\(HUB\)'
qmgrd publish QM1 news <<<hello
prints '^hello$' qmgrd get HUB NEWS --count 1 --wait 60
#> CLUSTER(
export XDG_CONFIG_HOME=$TMPDIR/config
copy_examples secured-network
central=localhost:1411 east=localhost:1412 west=localhost:1413 # the test chooses free ports for these
sed -i "s/(141[1])/(${central#*:})/; s/(141[2])/(${east#*:})/; s/(141[3])/(${west#*:})/" examples/secured-network/*.mqsc
#> qmgrd changes
for qm in CENTRAL EAST WEST; do
  qmgrd check $qm --security
  displays $qm 'DISPLAY QLOCAL(DLQ) CURDEPTH' 'CURDEPTH\(0\)'
  if grep AMQ8077W "$QMGRD_DATA/$qm/errors/AMQERR01.LOG"; then exit 1; fi
done
prints AMQ8135E runmqsc @central <<<'DEFINE QLOCAL(MINE)'
prints 'QREMOTE' qmgrd export @central
prints 'would succeed' qmgrd explain @central ORDERS --user from_east
runmqsc -w 1 -m EAST CENTRAL <<<'DEFINE QLOCAL(MINE)' || true
eventually grep 'from_east lacks.*SYSTEM.ADMIN.COMMAND.QUEUE' "$QMGRD_DATA/CENTRAL/errors/AMQERR01.LOG"
displays CENTRAL 'DISPLAY QLOCAL(MINE)' AMQ8147E
