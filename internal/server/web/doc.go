// Package web is the HTTP door: administration and messaging as the vendor's REST interface has them, the script
// stream of runmqsc, health and metrics, and the paths under /qmgrd/ that our own commands use.
//
// This package has the mux, the limits and the routes of administration. Package signin authenticates callers, package messaging
// serves messages, and package exchange has what all three need for one request. Their routes are added through newMux.
//
// Invariants
//   - The caller of the local socket is who its peer credentials say, unless the request proves another user.
//   - On the HTTPS port every route needs credentials unless access.Routes makes it public.
//   - A slow reader or writer holds no lock and no message that others wait for.
//   - Every body has a bound, but for a script, which is read as it runs.
//
// What never happens here: the meaning of a command or a message. Start at Server (server.go).
package web
