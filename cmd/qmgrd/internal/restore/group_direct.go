package restore

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/control"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
)

func groupDirectCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "direct QM [off|persistent|all]", Short: "show or choose the intra-group messages that bypass etcd",
		Args: cobra.RangeArgs(1, 2), Example: cli.Examples("qmgrd group direct QM1", "qmgrd group direct QM1 persistent"),
		Long: "direct chooses, for the whole running group of a member, which intra-group messages may go straight to their target.\n" +
			"With all, nonpersistent messages can be lost when their target fails."}
	c.RunE = e.InDataDir(func(dir, qm string) (err error) {
		var mode direct.Mode
		if c.Flags().NArg() == 2 {
			if mode, err = direct.ParseMode(c.Flags().Arg(1)); err != nil {
				return err
			}
		}
		member, err := control.LoadMember(dir, qm)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(e.Ctx, evictLimit)
		defer cancel()
		if mode, err = node.Direct(ctx, member, mode); err != nil {
			return cli.WithCode(cli.ExitRefused, err)
		}
		fmt.Fprintf(e.Stdout, "direct delivery in queue-sharing group %s: %s\n", member.Group, mode)
		return nil
	})
	return c
}
