package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/packaging/systemd"
)

const (
	gskitDir   = paths.MQMInstallation + "/gskit8/bin"
	samplesDir = paths.MQMInstallation + "/mqxr/samples"
	unitDir    = "/etc/systemd/system"
	unitDropIn = unitDir + "/qmgrd@.service.d/10-mqm.conf"
	// monitorHeading begins the copy of the unit under the name of IBM's sample, which scripts install.
	monitorHeading = "# This is qmgrd@.service under the name of IBM's sample. Enable only one of them for a queue manager.\n"
	// unitSettings omits --create, so that an unmounted /var/mqm does not lead to an empty queue manager.
	unitSettings = `# Written by qmgrd setup-mqm.
[Unit]
RequiresMountsFor=/var/mqm

[Service]
User=mqm
Group=mqm
StateDirectory=
ReadWritePaths=/var/mqm
ExecStart=
ExecStart=%q start %%I --data /var/mqm/qmgrs
ExecReload=
ExecReload=%q --data /var/mqm/qmgrs --command "REFRESH SECURITY TYPE(SSL)" %%I
`
)

// unitSettingsFor returns the settings for a qmgrd, and for the runmqsc beside it.
func unitSettingsFor(self string) string {
	return fmt.Sprintf(unitSettings, self, filepath.Join(filepath.Dir(self), "runmqsc"))
}

func setupMQMCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "setup-mqm", Short: "give this host IBM's layout: /opt/mqm, /var/mqm and the user mqm", Args: cobra.NoArgs,
		Long: "setup-mqm prepares a host for scripts that were written for IBM MQ. Afterwards root, mqm and the members of the group mqm\n" +
			"share the queue managers in /var/mqm/qmgrs, and those members administer each new one. It refuses a host that has\n" +
			"IBM MQ, or queue managers that it would hide. See qmgrd help scripts.",
		Example: cli.Examples("qmgrd setup-mqm"),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("data") {
				return errors.New("--data does not apply: IBM's layout is always in " + paths.MQMPrefix)
			}
			return setupMQM(e)
		}}
}

func setupMQM(e *cli.Env) error {
	if os.Geteuid() != 0 {
		return errors.New("run setup-mqm as root")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := checkHost(self); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	syscall.Umask(0o022)
	if err := linkPrefix(e, paths.MQMInstallation); err != nil {
		return err
	}
	if err := addExtras(self); err != nil {
		return err
	}
	if err := addMQMAccount(); err != nil {
		return err
	}
	if err := writeSetting(unitDropIn, unitSettingsFor(self)); err != nil {
		return err
	}
	if err := writeSetting(paths.MQMSwitch, "While this file exists, root and the group mqm use /var/mqm/qmgrs.\n"); err != nil {
		return err
	}
	if err := qmdir.CreateDataDir(paths.MQMDataDir); err != nil {
		return err
	}
	fmt.Fprintf(e.Stdout, "root and the group mqm now use the queue managers in %s\n", paths.MQMDataDir)
	if _, err := os.Stat("/run/systemd/system"); err == nil {
		fmt.Fprintln(e.Stdout, "run systemctl daemon-reload before you use the unit qmgrd@")
	}
	return nil
}

//go:embed amqauthg.sh
var amqauthg []byte

//go:embed mqtt_service.mqsc
var mqttService string

// gskitNames are further names of runmqakm. They are only in gskitDir, because IBM's other products install them too.
var gskitNames = []string{"gsk8capicmd", "gsk8capicmd_64"}

// addExtras adds the commands, the unit and the sample that only IBM's layout has.
func addExtras(self string) error {
	if err := os.MkdirAll(gskitDir, 0o755); err != nil {
		return err
	}
	for _, name := range gskitNames {
		if err := os.Symlink("../../bin/runmqakm", filepath.Join(gskitDir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := addSample(samplesDir+"/installMQXRService_unix.mqsc", mqttService); err != nil {
		return err
	}
	unit := strings.ReplaceAll(systemd.Unit, "@PREFIX@/bin/", "") + "\n" + unitSettingsFor(self)
	_, unit, _ = strings.Cut(unit, "\n") // its first line describes the packaged unit
	if err := vfs.ReplaceBytes(paths.MQMInstallation+"/samp/mqmonitor@.service", 0o644, []byte(monitorHeading+unit)); err != nil {
		return err
	}
	return vfs.ReplaceBytes(paths.MQMInstallation+"/samp/bin/amqauthg.sh", 0o755, amqauthg)
}

// addSample keeps an existing file. Scripts already read it, and our definition could open ports that the user's does not.
func addSample(name, text string) error {
	if _, err := os.Lstat(name); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return writeSetting(name, text)
}

// checkHost refuses a set-up that would change an existing installation, or let another user choose what root runs.
func checkHost(self string) error {
	for _, name := range []string{self, paths.MQMInstallation + "/bin/setmqenv", paths.MQMInstallation + "/samp", gskitDir, samplesDir} {
		if err := paths.RequireRootOnly(name); err != nil {
			return fmt.Errorf("root will run the commands in %s, but %w", paths.MQMInstallation, err)
		}
	}
	if err := requireUsableByMQM(self); err != nil {
		return err
	}
	if paths.HasMQMLayout() {
		return nil
	}
	if _, err := os.Lstat(paths.MQMPrefix + "/mqs.ini"); err == nil {
		return fmt.Errorf("%s has the mqs.ini of IBM MQ: move that directory away first", paths.MQMPrefix)
	}
	for _, dir := range []string{paths.MQMPrefix, paths.MQMDataDir} {
		info, err := os.Stat(dir)
		if err != nil || dir == paths.MQMPrefix && paths.RequireRootOnly(dir) == nil { // CreateDataDir gives it to mqm
			continue
		}
		owner, _ := paths.Owner(info)
		if uid, _, err := qmdir.MQMAccount(); err != nil || owner != uid {
			return fmt.Errorf("%s exists and does not belong to mqm", dir)
		}
	}
	if err := requireNoOtherManagers(); err != nil {
		return err
	}
	for _, pattern := range []string{"/qmgrd@*.service", "/*/qmgrd@*.service", "/qmgrd@*.service.d/*.conf"} {
		units, _ := filepath.Glob(unitDir + pattern)
		for _, unit := range units {
			if unit != unitDropIn {
				return fmt.Errorf("the unit of %s would get another user and data directory: remove that file first", unit)
			}
		}
	}
	return nil
}

// requireUsableByMQM fails if mqm could not run the commands, as when they are below root's home directory.
func requireUsableByMQM(self string) error {
	denied := func(name string) bool {
		_, err := os.Stat(name)
		return err == nil && paths.DeniedToMQM(name)
	}
	for _, program := range []string{self, filepath.Join(filepath.Dir(self), "runmqsc")} {
		if denied(program) {
			return fmt.Errorf("the user mqm could not run %s: install qmgrd and runmqsc in /usr/local/bin with mode 755, and run that copy",
				program)
		}
	}
	for _, dir := range []string{filepath.Dir(paths.MQMInstallation), paths.MQMInstallation, paths.MQMInstallation + "/bin"} {
		if denied(dir) {
			return fmt.Errorf("the user mqm could not run the commands below %s: run chmod 755 on it", dir)
		}
	}
	return nil
}

// requireNoOtherManagers fails if root or mqm has queue managers in its present default directory, or if /var/mqm, which mqm
// will own, is a data directory.
func requireNoOtherManagers() error {
	dirs := []string{paths.SystemDir, paths.MQMPrefix}
	if account, err := user.Lookup(paths.MQMUser); err == nil {
		dirs = append(dirs, filepath.Join(account.HomeDir, ".local", "state", "qmgrd"))
	}
	for _, dir := range dirs {
		names, err := paths.List(dir)
		if err != nil {
			return err
		}
		if len(names) > 0 {
			return fmt.Errorf("queue manager %s in %s would not be in the shared list: stop it, move it to %s and give it to mqm",
				names[0], dir, paths.MQMDataDir)
		}
	}
	return nil
}

// addMQMAccount creates the group and the user, unless they exist. The user has a shell for su, and no password.
func addMQMAccount() error {
	var commands []*exec.Cmd
	if _, err := user.LookupGroup(paths.MQMUser); err != nil {
		commands = append(commands, exec.Command("groupadd", "--system", paths.MQMUser))
	}
	if _, err := user.Lookup(paths.MQMUser); err != nil {
		commands = append(commands, exec.Command("useradd", "--system", "--gid", paths.MQMUser, "--home-dir", paths.MQMPrefix,
			"--shell", "/bin/bash", paths.MQMUser))
	}
	for _, command := range commands {
		if out, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("create the user and group mqm, and try again: %s: %w: %s", command, err, out)
		}
	}
	_, _, err := qmdir.MQMAccount()
	return err
}

func writeSetting(name, text string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return vfs.ReplaceBytes(name, 0o644, []byte(text))
}
