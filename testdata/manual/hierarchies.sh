start QM1 --listen child.example:1414
start HUB --listen hub.example:1414
# connect FROM TO CONNAME
connect() {
  runmqsc $2 <<<"DEFINE CHANNEL($1.$2) CHLTYPE(RCVR)"
  runmqsc $1 <<<"DEFINE QLOCAL($2) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL($1.$2) CHLTYPE(SDR) XMITQ($2) CONNAME('$3')"
}
connect QM1 HUB 'hub.example(1414)'
connect HUB QM1 'child.example(1414)'
runmqsc HUB <<<"DEFINE QLOCAL(NEWS); DEFINE SUB(NEWS) TOPICSTR('news') DEST(NEWS)"
#> PARENT(HUB)
eventually displays QM1 'DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR' 'DESTQMGR\(HUB\)'
qmgrd publish QM1 news <<<hello
prints '^hello$' qmgrd get HUB NEWS --count 1 --wait 60
