// Package routes tests that a message is the same by every route. Each seed chooses a sender, a receiver, up to three routes
// in a row, a message and an interruption. The sender also sends the message to a plain local queue, and the receiver must
// see no difference between the two apart from the fields that docs/reference/routes.md lists.
//
// QMGRD_SEED=n runs seed n alone, and n-m a range. QMGRD_JMS_CLASSPATH adds IBM's JMS client to the senders and receivers.
package routes
