package testnet

import "github.com/qmgrd/qmgrd/internal/admin/apply"

// ApplyRequest is Apply with all options.
func (n *Node) ApplyRequest(request apply.Request) *apply.Report {
	n.t.Helper()
	return postJSON[apply.Report](n, "apply", request)
}
