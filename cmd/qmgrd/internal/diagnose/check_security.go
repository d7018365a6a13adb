package diagnose

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// withSecurityCheck adds --security to the check command.
func withSecurityCheck(e *cli.Env, check *cobra.Command) *cobra.Command {
	security := check.Flags().Bool("security", false, "instead, report who can connect without credentials, and other weaknesses; "+
		"the queue manager may be running")
	checkFiles := check.RunE
	check.RunE = func(c *cobra.Command, args []string) error {
		if !*security {
			return checkFiles(c, args)
		}
		dir, err := cli.DataDir(c)
		if err != nil {
			return err
		}
		return checkSecurity(e, dir, args[0])
	}
	return check
}

func checkSecurity(e *cli.Env, dir, qm string) error {
	findings, err := securityFindings(e, dir, qm)
	if err != nil {
		return err
	}
	if len(findings) == 0 {
		_, err := fmt.Fprintf(e.Stdout, "%s: no security problems\n", qm)
		return err
	}
	var report strings.Builder
	for _, f := range findings {
		fmt.Fprintf(&report, "%s\n  fix: %s\n\n", f.Text, strings.Join(f.Fix, "\n  fix: "))
	}
	if err := e.PrintScript(strings.NewReader(report.String())); err != nil {
		return err
	}
	return cli.WithCode(cli.ExitRefused, fmt.Errorf("security problems in %s: %d", qm, len(findings)))
}

func securityFindings(e *cli.Env, dir, qm string) (findings []audit.Finding, err error) {
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return nil, err
	}
	findings, err = cl.SecurityFindings(e.Ctx)
	if errors.Is(err, qmdir.ErrNotRunning) {
		if err := e.ActAsOwner(dir, qm); err != nil {
			return nil, err
		}
		return daemon.CheckSecurity(e.Ctx, dir, qm)
	}
	return findings, err
}
