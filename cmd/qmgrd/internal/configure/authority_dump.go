package configure

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Dmpmqaut is the MQ program dmpmqaut.
var Dmpmqaut = &cli.Program{
	Name:  "dmpmqaut",
	Usage: "dmpmqaut [-m QM] [-n PROFILE] [-t TYPE] [-p USER | -g GROUP] [-e | -x] [-l]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-n", HasValue: true}, {Name: "-t", HasValue: true}, {Name: "-p", HasValue: true},
		{Name: "-g", HasValue: true}, {Name: "-e"}, {Name: "-x"}, {Name: "-l"}, {Name: "-s", HasValue: true, Ignored: true},
	},
	Run: dmpmqaut,
	Help: `List authority records.

Options:
  -m QM       the queue manager
  -n PROFILE  only the records that apply to this name
  -t TYPE     only this type of object, as for setmqaut
  -p USER     only this user
  -g GROUP    only this group
  -e          include the records of the user's groups
  -x          only the profile with exactly that name
  -l          print only the profiles and their types

The exit codes are those of setmqaut.

Examples:
  dmpmqaut -m QM1 -t queue -n ORDERS`,
}

type authorityRecord struct {
	Profile, ObjType, Entity, EntType string
	AuthList                          []string
}

// recordFilter returns the parameters of DISPLAY AUTHREC.
func recordFilter(p *cli.Parsed) (map[string]any, error) {
	if p.Has("-p") && p.Has("-g") || p.Has("-e") && p.Has("-x") {
		return nil, cli.UsageError(errors.New("specify only one of -p and -g, and only one of -e and -x"))
	}
	filter := map[string]any{}
	for flag, keyword := range map[string]string{"-n": "profile", "-p": "principal", "-g": "group"} {
		if p.Has(flag) {
			filter[keyword] = p.Flags[flag]
		}
	}
	for flag, match := range map[string]string{"-e": "membership", "-x": "exact"} {
		if p.Has(flag) {
			filter["match"] = match
		}
	}
	if p.Has("-t") {
		objType, known := authTypes[strings.ToLower(p.Flags["-t"])]
		if !known {
			return nil, badObjectType(p)
		}
		filter["objtype"] = objType
	}
	return filter, nil
}

func dmpmqaut(e *cli.Env, p *cli.Parsed) error {
	filter, err := recordFilter(p)
	if err != nil {
		return err
	}
	dir, qm, err := cli.ManagerOfFlag(p)
	if err != nil {
		return cli.Coded(err, autCodes)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return cli.Coded(err, autCodes)
	}
	records, err := api.Display[authorityRecord](e.Ctx, cl, mqsc.JSONCommand{Qualifier: "authrec", Parameters: filter})
	if err != nil {
		return cli.Coded(err, autCodes)
	}
	if len(records) == 0 {
		fmt.Fprintln(e.Stdout, "No matching authority records.")
	}
	listed := map[string]bool{}
	for i, r := range records {
		profile, objType := textfile.Escape(r.Profile), strings.ToLower(r.ObjType)
		if p.Has("-l") {
			line := fmt.Sprintf("profile: %s, object type: %s", profile, objType)
			if !listed[line] {
				fmt.Fprintln(e.Stdout, line)
			}
			listed[line] = true
			continue
		}
		if i > 0 {
			fmt.Fprintln(e.Stdout, "- - - - - - - -")
		}
		fmt.Fprintf(e.Stdout, "profile:     %s\nobject type: %s\nentity:      %s\nentity type: %s\nauthority:   %s\n",
			profile, objType, textfile.Escape(r.Entity), strings.ToLower(r.EntType), r.authorities())
	}
	return nil
}

// authorities lists those for MQI calls before those for commands, as scripts expect.
func (r authorityRecord) authorities() string {
	var calls, commands []string
	for _, name := range r.AuthList {
		switch name := strings.ToLower(name); name {
		case "chg", "clr", "crt", "ctrl", "ctrlx", "dlt", "dsp":
			commands = append(commands, name)
		default:
			calls = append(calls, name)
		}
	}
	return cmp.Or(strings.Join(append(calls, commands...), " "), "none")
}

// Amqoamd is the MQ program amqoamd.
var Amqoamd = &cli.Program{
	Name:  "amqoamd",
	Usage: "amqoamd [-m QM] -s",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-s"}},
	Run:   amqoamd,
	Help: `Print the authority records as setmqaut commands.

It is the same as dmpmqcfg -o setmqaut.

Options:
  -m QM  the queue manager
  -s     print commands; required

Examples:
  amqoamd -m QM1 -s`,
}

func amqoamd(e *cli.Env, p *cli.Parsed) error {
	if !p.Has("-s") {
		return cli.UsageError(errors.New("-s is required; dmpmqaut lists the records"))
	}
	p.Flags["-o"] = "setmqaut"
	return dmpmqcfg(e, p)
}
