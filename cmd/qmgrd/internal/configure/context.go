package configure

import (
	"cmp"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// ContextCommand returns qmgrd context.
func ContextCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "context", Short: "name queue managers on other machines, for use as @NAME",
		Long: "A context says how to reach the HTTPS port of a queue manager, and as whom. It stores no secret.\n" +
			"Write @NAME in place of the queue manager's name, as in runmqsc @prod or qmgrd top @prod.\n" +
			"There is no default context. qmgrd help docs/remote.md lists the commands that take one.",
		Example: cli.Examples("qmgrd context add prod --url https://mq1.example.com:9443 --user ops", "qmgrd top @prod")}
	c.AddCommand(contextAddCommand(e), contextListCommand(e), contextRemoveCommand(e))
	return c
}

func contextAddCommand(e *cli.Env) *cobra.Command {
	var added contexts.Context
	var vars variables.Flags
	c := &cobra.Command{Use: "add NAME", Short: "create a context", Args: cli.ArgsOf("add NAME"),
		Long: "add checks the server's certificate and asks for the name of its queue manager. It sends no password.\n" +
			"With --qmgr it does not contact the server.",
		Example: cli.Examples("qmgrd context add prod --url https://mq1.example.com:9443 --user ops --tls-ca ca.pem",
			"qmgrd context add test --url 'localhost(9443)' --user admin --password-file password --fingerprint 5E:0B:...:C4"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := vars.Load(); err != nil {
				return err
			}
			added.Name, added.Vars = args[0], vars.With(nil)
			return addContext(e, &added)
		}}
	f := c.Flags()
	f.StringVar(&added.URL, "url", "", "`address` of the HTTPS port: https://host:port or host(port)")
	f.StringVar(&added.QMgr, "qmgr", "", "`name` of the queue manager (default: ask the server)")
	f.StringVar(&added.User, "user", "", "user `id` to log in as")
	f.StringVar(&added.PasswordFile, "password-file", "", "`file` whose first line is the password (default: ask at the terminal)")
	f.StringVar(&added.Fingerprint, "fingerprint", "", "trust only the certificate with this SHA-256 `fingerprint`, which the server logs")
	cli.TLSFlags(c, &added.TLS, "--url")
	cli.VariableFlags(c, &vars)
	f.Bool("tls", true, "a context always uses TLS")
	c.PreRunE = func(*cobra.Command, []string) error {
		if on, _ := f.GetBool("tls"); !on {
			return errors.New("--tls=false: a context always uses TLS")
		}
		return nil
	}
	_ = c.MarkFlagRequired("url") // fails only for an unknown flag
	return c
}

func addContext(e *cli.Env, added *contexts.Context) error {
	if err := added.Prepare(); err != nil {
		return err
	}
	if added.QMgr == "" {
		client, err := cli.ContextClient(added)
		if err != nil {
			return err
		}
		defer client.Close()
		if added.QMgr, err = client.Greet(e.Ctx); err != nil {
			return err
		}
		if added.QMgr == "" {
			return fmt.Errorf("%s does not name a queue manager; check the address, or give the name with --qmgr", added.URL)
		}
	}
	if err := added.Save(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(e.Stdout, "context %s added: @%[1]s is queue manager %s at %s\n", added.Name, added.QMgr, added.URL)
	return err
}

func contextListCommand(e *cli.Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "list", Short: "list the contexts", Args: cli.ArgsOf("list"),
		Example: cli.Examples("qmgrd context list"),
		RunE:    func(*cobra.Command, []string) error { return listContexts(e, asJSON) }}
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each context, with all its settings")
	return c
}

// listContexts goes on after a file that cannot be read.
func listContexts(e *cli.Env, asJSON bool) error {
	names, err := contexts.Names()
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(e.Stdout, 0, 0, 2, ' ', 0)
	if len(names) == 0 {
		e.Hint("There are no contexts. qmgrd context add creates one.")
	} else if !asJSON {
		fmt.Fprintln(table, "NAME\tQMGR\tURL\tUSER")
	}
	var failures []error
	for _, name := range names {
		c, err := contexts.Load(name)
		switch {
		case err != nil:
		case asJSON:
			err = e.PrintJSON(struct {
				Name string `json:"name"`
				*contexts.Context
			}{name, c}, "")
		default:
			_, err = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", name, c.QMgr, c.URL, textfile.Escape(cmp.Or(c.User, "(certificate)")))
		}
		failures = append(failures, err)
	}
	return errors.Join(append(failures, table.Flush())...)
}

func contextRemoveCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "remove NAME", Short: "delete a context", Args: cli.ArgsOf("remove NAME"),
		Example: cli.Examples("qmgrd context remove prod"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			names, _ := contexts.Names() // completion has no way to report an error
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if err := contexts.Remove(args[0]); err != nil {
				return err
			}
			_, err := fmt.Fprintf(e.Stdout, "context %s removed\n", args[0])
			return err
		}}
}
