// Package hosts tests a replicated queue manager across a network. Each instance has a network namespace, a delayed link and a file
// system of its own. The tests need root, and run only through `make test-hosts` and `make crash-hosts`.
//
// They run in private network and mount namespaces, so no packet leaves them, and nothing that they set up outlives the process.
package hosts
