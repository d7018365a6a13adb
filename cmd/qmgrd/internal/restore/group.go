package restore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rs/zerolog"
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/control"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const evictLimit = 20 * time.Second

// GroupCommand returns qmgrd group.
func GroupCommand(e *cli.Env) *cobra.Command {
	var force bool
	leave := &cobra.Command{Use: "leave QM", Short: "take a stopped queue manager out of its group", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd group leave QM2"),
		RunE:    e.InDataDir(func(dir, qm string) error { return leaveGroup(e, dir, qm, force) })}
	leave.Flags().BoolVar(&force, "force", false, "leave even if the group is unreachable or shared messages would be lost")
	var via string
	evict := &cobra.Command{Use: "evict QM", Short: "remove a member that will not come back", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd group evict QM3 --via QM1"),
		RunE:    e.InDataDir(func(dir, qm string) error { return evictMember(e, dir, qm, via) })}
	evict.Flags().StringVar(&via, "via", "", "use the group and credentials of this local `member`")
	c := &cobra.Command{Use: "group", Short: "manage and recover a queue-sharing group"}
	c.AddCommand(control.GroupJoinCommand(e), leave, evict, groupDirectCommand(e),
		groupRecoverCommand(e), groupBackupCommand(e), groupRestoreCommand(e), groupRekeyCommand(e))
	return c
}

// leaveGroup runs the queue manager briefly, without listeners, to resolve its work and hand over its etcd node.
func leaveGroup(e *cli.Env, dataDir, qm string, force bool) error {
	c, err := control.LoadMember(dataDir, qm)
	if err != nil {
		return err
	}
	stops := make(chan daemon.StopRequest, 1)
	var service *group.Service
	var flows *flow.Engine
	var warnings []string
	refused := daemon.ErrCancelled
	err = daemon.Run(e.Ctx, daemon.Options{Name: qm, Stops: stops, DataDir: dataDir, NoAutoStart: true, Log: io.Discard, LogLevel: zerolog.InfoLevel,
		OpenGroup: func(dir string, o *qmgr.Options) (_ obs.Source, err error) {
			service, err = group.New(dir, o)
			return service.Samples, err
		},
		WithFlows: func(engine *flow.Engine) { flows = engine },
		Ready: func() {
			warnings = flows.LeaveWarnings(e.Ctx)
			refused = service.Leave(changelog.WithActor(e.Ctx, e.Actor("qmgrd group leave")), force)
			if waiting := service.Stranded(); waiting > 0 {
				warnings = append(warnings, strandedWarning(qm, waiting))
			}
			stops <- daemon.StopRequest{Mode: store.Quiesce, Why: "a command"}
		}})
	if err = cmp.Or(err, cli.WithCode(cli.ExitRefused, refused)); err == nil {
		fmt.Fprintf(e.Stdout, "%s has left queue-sharing group %s\n", qm, c.Group)
		for _, warning := range warnings {
			fmt.Fprintln(e.Stderr, "warning:", warning)
		}
	}
	return err
}

func evictMember(e *cli.Env, dataDir, qm, via string) error {
	c, err := control.LoadMember(dataDir, cmp.Or(via, qm))
	if err != nil && via == "" {
		members := control.GroupMembers(dataDir)
		if len(members) == 0 || slices.ContainsFunc(members, func(m node.Config) bool { return m.Group != members[0].Group }) {
			return fmt.Errorf("cannot tell the group of %s: name one of its members in %s with --via", qm, dataDir)
		}
		c, err = members[0], nil
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(e.Ctx, evictLimit)
	defer cancel()
	waiting, err := node.Evict(ctx, c, qm)
	if err != nil {
		return cli.WithCode(cli.ExitRefused, err)
	}
	fmt.Fprintf(e.Stdout, "%s was evicted from queue-sharing group %s\n", qm, c.Group)
	if waiting > 0 {
		fmt.Fprintln(e.Stderr, "warning:", strandedWarning(qm, waiting))
	}
	return nil
}

func strandedWarning(member string, waiting int) string {
	return fmt.Sprintf("intra-group messages waiting for %s: %d. The longest active member dead-letters them. If it has no DEADQ, they stay "+
		"on %s, and qmgrd top says so", member, waiting, xmitq.IGQQueue)
}
