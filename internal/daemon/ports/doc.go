// Package ports binds TCP ports or borrows them from systemd, and limits the peers that have not logged in.
package ports
