// Command hello puts a persistent message with IBM's Go binding, then gets and prints the first message of the queue.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/ibm-messaging/mq-golang/v5/ibmmq"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: hello QMGR QUEUE")
	}
	qmgr, err := ibmmq.Conn(os.Args[1])
	check(err)
	od := ibmmq.NewMQOD()
	od.ObjectName = os.Args[2]
	queue, err := qmgr.Open(od, ibmmq.MQOO_OUTPUT|ibmmq.MQOO_INPUT_SHARED)
	check(err)

	md := ibmmq.NewMQMD()
	md.Format, md.Persistence = ibmmq.MQFMT_STRING, ibmmq.MQPER_PERSISTENT
	check(queue.Put(md, ibmmq.NewMQPMO(), []byte("hello from Go")))

	buffer := make([]byte, 1024)
	length, err := queue.Get(ibmmq.NewMQMD(), ibmmq.NewMQGMO(), buffer)
	check(err)
	fmt.Printf("%s\n", buffer[:length])
	check(qmgr.Disc())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
