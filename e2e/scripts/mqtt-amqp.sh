#!/usr/bin/env bash
# Sets up MQTT and AMQP in the order of IBM's manual.
set -euxo pipefail
mqsc() { runmqsc IOT <<<"$1"; }
# answers PORT REQUEST REPLY sends bytes, and compares the start of the reply in hexadecimal.
answers() (
  exec 4<>"/dev/tcp/127.0.0.1/$1"
  printf "$2" >&4
  [ "$(timeout 60 head -c $((${#3} / 2)) <&4 | od -An -tx1 | tr -d ' \n')" = "$3" ]
)
both_answer() {
  answers 1883 '\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01c' 20020000
  answers 5672 'AMQP\x03\x01\x00\x00' 414d515003010000
}

crtmqm IOT
strmqm IOT
setmqaut -m IOT -t topic -n SYSTEM.BASE.TOPIC -p nobody -all +pub +sub

mqsc "DEFINE QLOCAL('SYSTEM.MQTT.TRANSMIT.QUEUE') USAGE(XMITQ) MAXDEPTH(100000)"
mqsc "ALTER QMGR DEFXMITQ('SYSTEM.MQTT.TRANSMIT.QUEUE')"
setmqaut -m IOT -t q -n SYSTEM.MQTT.TRANSMIT.QUEUE -p nobody -all +put
runmqsc IOT </opt/mqm/mqxr/samples/installMQXRService_unix.mqsc
mqsc 'START SERVICE(SYSTEM.MQXR.SERVICE)'
mqsc "DEFINE CHANNEL(DEV) CHLTYPE(MQTT) PORT(1883) MCAUSER('nobody')"

setmqaut -m IOT -t qmgr -p nobody -all +connect
mqsc "ALTER CHANNEL(SYSTEM.DEF.AMQP) CHLTYPE(AMQP) MCAUSER('nobody')"
mqsc 'ALTER SERVICE(SYSTEM.AMQP.SERVICE) CONTROL(QMGR)'
mqsc 'START SERVICE(SYSTEM.AMQP.SERVICE)'
mqsc 'START CHANNEL(SYSTEM.DEF.AMQP)'
both_answer

endmqm -i IOT
strmqm IOT
both_answer

for service in MQXR AMQP; do
  mqsc "STOP SERVICE(SYSTEM.$service.SERVICE)"
  mqsc "START SERVICE(SYSTEM.$service.SERVICE)"
done
both_answer

endmqm -i IOT
dltmqm IOT
