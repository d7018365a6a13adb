// Package exchange has what every handler needs for one HTTP request: its caller, parameters and body, its reply or error, and
// the deadlines that keep it moving. Its state is in the request's context, apart from a Pacer's count of idle streams.
// Packages web, signin and messaging call it.
package exchange
