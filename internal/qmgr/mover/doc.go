// Package mover is the one way to move a message inside the server. Channels, intra-group queuing, clusters, hierarchies,
// flows, delayed delivery, the dead-letter handler and the console all use it:
//
//   - Get takes a message with all its properties and fields, whatever the queue's PROPCTL.
//   - Put and Put1 put it with its context.
//   - Classify says whether a failure is the message's fault, and Blockages whether a retry counts.
//   - DeadLetter disposes of a message that cannot be delivered.
//
// The caller owns the connection, the unit of work and the retry schedule. The interfaces here are all implemented by
// *qmgr.Conn; the package does not import qmgr, so that the core can use it too. docs/reference/routes.md states what users can rely on.
package mover
