package configure

import (
	"encoding/json"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowdraw"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func flowDrawCommand(e *cli.Env) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:     "draw QM FLOW",
		Short:   "draw a flow's nodes, wires and message counts as SVG",
		Example: cli.Examples("qmgrd flow draw QM1 FANOUT -o fanout.svg"),
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			flow, err := loadFlow(e, c, args[0], args[1])
			if err != nil {
				return err
			}
			if file != "" {
				return os.WriteFile(file, flow.SVG(flowdraw.Light), 0o666)
			}
			_, err = e.MessageOutput(false).Write(flow.SVG(flowdraw.Light))
			return err
		},
	}
	c.Flags().StringVarP(&file, "output", "o", "", "`file` to write (default standard output)")
	return c
}

func loadFlow(e *cli.Env, c *cobra.Command, qm, name string) (*flowdraw.Flow, error) {
	cl, err := cli.ClientOf(c, qm)
	if err != nil {
		return nil, err
	}
	flow, err := flowdraw.Load(func(command mqsc.JSONCommand) ([]json.RawMessage, error) {
		return api.Display[json.RawMessage](e.Ctx, cl, command)
	}, name)
	if errors.Is(err, flowdraw.ErrNoFlow) {
		err = cli.WithCode(cli.ExitRefused, err)
	}
	return flow, err
}
