module hello

go 1.27.0

require github.com/ibm-messaging/mq-golang/v5 v5.7.3
