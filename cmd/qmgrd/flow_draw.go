package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/flow/flowdraw"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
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
	flow, err := flowdraw.Load(func(command mqsc.JSONCommand) ([]json.RawMessage, error) { return cl.displayJSON(e.ctx, command) }, name)
	if errors.Is(err, flowdraw.ErrNoFlow) {
		err = withCode(exitRefused, err)
	}
	return flow, err
}

// displayJSON runs a DISPLAY command and returns the attributes of each object that matches.
func (c *client) displayJSON(ctx context.Context, command mqsc.JSONCommand) ([]json.RawMessage, error) {
	reply, err := c.runCommand(ctx, struct {
		Type string `json:"type"`
		mqsc.JSONCommand
	}{"runCommandJSON", command})
	if err != nil {
		return nil, err
	}
	var rows []json.RawMessage
	for _, r := range reply.Response {
		switch {
		case r.Parameters != nil:
			rows = append(rows, r.Parameters)
		case r.CC != mqi.MQCC_OK && r.RC != mqi.MQRC_UNKNOWN_OBJECT_NAME:
			return nil, withCode(exitRefused, errors.New(strings.Join(r.Message, " ")))
		}
	}
	return rows, nil
}
