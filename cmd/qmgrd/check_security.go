package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// withSecurityCheck adds --security to the check command.
func (e *env) withSecurityCheck(check *cobra.Command) *cobra.Command {
	security := check.Flags().Bool("security", false, "instead, report who can connect without credentials, and other weaknesses; "+
		"the queue manager may be running")
	checkFiles := check.RunE
	check.RunE = func(c *cobra.Command, args []string) error {
		if !*security {
			return checkFiles(c, args)
		}
		dir, err := dataDir(c)
		if err != nil {
			return err
		}
		return e.checkSecurity(dir, args[0])
	}
	return check
}

func (e *env) checkSecurity(dir, qm string) error {
	findings, err := e.securityFindings(dir, qm)
	if err != nil {
		return err
	}
	if len(findings) == 0 {
		_, err := fmt.Fprintf(e.stdout, "%s: no security findings\n", qm)
		return err
	}
	var report strings.Builder
	for _, f := range findings {
		fmt.Fprintf(&report, "%s\n  fix: %s\n\n", f.Text, strings.Join(f.Fix, "\n  fix: "))
	}
	if err := e.printScript(strings.NewReader(report.String())); err != nil {
		return err
	}
	return withCode(exitRefused, fmt.Errorf("security findings in %s: %d", qm, len(findings)))
}

func (e *env) securityFindings(dir, qm string) (findings []audit.Finding, err error) {
	cl, err := connect(dir, qm)
	if err != nil {
		return nil, err
	}
	findings, err = cl.SecurityFindings(e.ctx)
	if errors.Is(err, qmdir.ErrNotRunning) {
		if err := e.actAsOwner(dir, qm); err != nil {
			return nil, err
		}
		return daemon.CheckSecurity(dir, qm)
	}
	return findings, err
}
