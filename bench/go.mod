module github.com/qmgrd/qmgrd/bench

go 1.27.0

require (
	github.com/Azure/go-amqp v1.8.0
	github.com/coder/websocket v1.8.17
	github.com/nats-io/nats.go v1.56.0
	github.com/qmgrd/qmgrd v0.0.0
	github.com/rabbitmq/amqp091-go v1.17.0
	go.etcd.io/bbolt v1.5.1
	software.sslmate.com/src/go-pkcs12 v0.8.0
)

require (
	github.com/DataDog/sketches-go v1.4.8 // indirect
	github.com/klauspost/compress v1.20.0 // indirect
	github.com/nats-io/nkeys v0.4.16 // indirect
	github.com/nats-io/nuid v1.0.1 // indirect
	github.com/petermattis/goid v0.0.0-20261202000921-637b57f4e54c // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/qmgrd/qmgrd => ../
