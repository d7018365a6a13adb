# A hub is backed up with the child A. Then B joins, both get a publication, and the hub is lost.
start HUB
runmqsc HUB <<'END'
DEFINE LISTENER(HUB) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(1417) CONTROL(QMGR)
START LISTENER(HUB)
END
# join CHILD ADDRESS
join() {
  start "$1" --listen "$2"
  runmqsc HUB <<END
DEFINE QLOCAL($1) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(HUB.$1) CHLTYPE(SDR) XMITQ($1) CONNAME('${2/:/(})')
DEFINE CHANNEL($1.HUB) CHLTYPE(RCVR)
END
  runmqsc "$1" <<END
DEFINE QLOCAL(HUB) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL($1.HUB) CHLTYPE(SDR) XMITQ(HUB) CONNAME('127.0.0.1(1417)')
DEFINE CHANNEL(HUB.$1) CHLTYPE(RCVR)
DEFINE QLOCAL(NEWS)
DEFINE SUB(NEWS) TOPICSTR('news') DEST(NEWS)
ALTER QMGR PARENT(HUB)
END
  eventually displays HUB 'DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR' "DESTQMGR\($1\)"
}
both_get() { for child in A B; do prints "^$1\$" qmgrd get $child NEWS --count 1 --wait 120; done; }
join A a.example:1414
qmgrd backup HUB -o hub.bak
join B b.example:1414
qmgrd publish HUB news before --persistent
both_get before
qmgrd stop HUB -i -w
qmgrd delete HUB

# A publisher that starts too early loses nothing, because of the hold.
#> qmgrd stop HUB
qmgrd publish HUB news early --persistent
#> RESET CHANNEL
eventually grep -q AMQ5831I data/HUB/errors/AMQERR01.LOG
qmgrd publish HUB news after --persistent
both_get early
both_get after
if grep -E 'AMQ583[28]W:' data/HUB/errors/AMQERR01.LOG; then exit 1; fi
