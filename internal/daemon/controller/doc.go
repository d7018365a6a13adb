// Package controller runs the process amqzxma0 beside a queue manager in IBM's layout. In IBM MQ that is the execution controller.
// Scripts and cluster agents wait for it to end before they move a volume, and kill it as their last resort.
//
// The process does no work. It and the queue manager each hold one end of a socket pair, the lifeline, on which nothing is sent. When
// either process ends, the kernel kills the other, even one that is stopped. A pipe passes SIGINT and SIGTERM on to the queue manager.
package controller
