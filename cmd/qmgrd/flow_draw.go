package main

import (
	"encoding/json"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/flow/flowdraw"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

func (e *env) flowDrawCmd() *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "draw QM FLOW",
		Short: "draw a flow's nodes, wires and message counts as SVG",
		Args:  cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			flow, err := e.loadFlow(c, args[0], args[1])
			if err != nil {
				return err
			}
			if file != "" {
				return os.WriteFile(file, flow.SVG(), 0o666)
			}
			_, err = e.messageOutput(false).Write(flow.SVG())
			return err
		},
	}
	c.Flags().StringVarP(&file, "output", "o", "", "`file` to write (default standard output)")
	return c
}

func (e *env) loadFlow(c *cobra.Command, qm, name string) (*flowdraw.Flow, error) {
	data, err := dataDir(c)
	if err != nil {
		return nil, err
	}
	cl, err := connect(data, qm)
	if err != nil {
		return nil, err
	}
	flow, err := flowdraw.Load(func(command mqsc.JSONCommand) ([]json.RawMessage, error) {
		return api.Display[json.RawMessage](e.ctx, cl, command)
	}, name)
	if errors.Is(err, flowdraw.ErrNoFlow) {
		err = withCode(exitRefused, err)
	}
	return flow, err
}
