package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v2"

	"github.com/qmgrd/qmgrd/internal/daemon"
)

// The test binary stands in for docker and kubectl when a link of that name starts it. It runs one container: the
// Dockerfile's entry point with the given arguments, variables and mounts, in a directory instead of a namespace.
// $TMPDIR holds its state, and $MQ_PORT and $HTTPS_PORT replace the image's ports.
var standIns = map[string]func(args []string){"docker": docker, "kubectl": kubectl, "entrypoint": entryPoint, "terminal": runWithTerminal}

func must[T any](v T, err error) T {
	orExit(err)
	return v
}

func orExit(err error) {
	if err != nil {
		log.Fatal(os.Args, ": ", err)
	}
}

func statePath(names ...string) string {
	return filepath.Join(os.Getenv("TMPDIR"), filepath.Join(names...))
}

func writeState(name string, data []byte) {
	orExit(os.MkdirAll(filepath.Dir(name), 0o755))
	orExit(os.WriteFile(name, data, 0o640))
}

// container is what a recipe asks for.
type container struct {
	Name, Image string
	Args, Env   []string
	Ports       []string          // HOST:CONTAINER, or only the latter
	Mounts      map[string]string // sources by path in the container
}

// instruction returns the words of an instruction in the Dockerfile's last stage.
func instruction(name string) []string {
	text := string(must(os.ReadFile(statePath("Dockerfile"))))
	line := regexp.MustCompile(`(?m)^` + name + ` (.*)`).FindStringSubmatch(text[strings.LastIndex(text, "\nFROM "):])
	return strings.Fields(strings.NewReplacer("[", "", "]", "", `"`, "", ",", "").Replace(line[1]))
}

// command returns a command in the container. Absolute paths in its variables and arguments must be mounted.
func (c *container) command(program string, args []string) *exec.Cmd {
	relocate := func(s string) string {
		if !filepath.IsAbs(s) {
			return s
		}
		return must(filepath.EvalSymlinks(statePath("root", s)))
	}
	cmd := exec.Command(program)
	for _, arg := range args {
		cmd.Args = append(cmd.Args, relocate(arg))
	}
	for _, variable := range slices.Concat(instruction("ENV"), c.Env) {
		if name, value, _ := strings.Cut(variable, "="); name != "PATH" {
			cmd.Env = append(cmd.Env, name+"="+relocate(value))
		}
	}
	for _, name := range []string{"TMPDIR", "MQ_PORT", "HTTPS_PORT", "QMGRD_LOOPBACK_ONLY"} {
		cmd.Env = append(cmd.Env, name+"="+os.Getenv(name))
	}
	return cmd
}

// start returns when the container accepts clients.
func (c *container) start() {
	image, _, _ := strings.Cut(c.Image, ":")
	publishes := func(ports ...string) bool {
		return slices.ContainsFunc(c.Ports, func(p string) bool { return slices.Contains(ports, p[strings.LastIndex(p, ":")+1:]) })
	}
	entry := instruction("ENTRYPOINT")
	if image != "qmgrd" || entry[0] != "qmgrd" || !publishes("1414", os.Getenv("MQ_PORT")) || !publishes("9443", os.Getenv("HTTPS_PORT")) {
		log.Fatalf("wrong image, entry point %q or ports: %+v", entry, c)
	}
	for target, source := range c.Mounts {
		orExit(os.MkdirAll(filepath.Dir(statePath("root", target)), 0o755))
		orExit(os.Symlink(source, statePath("root", target)))
	}
	if c.Args == nil {
		c.Args = instruction("CMD")
	}
	writeState(statePath("container.yaml"), must(yaml.Marshal(c)))
	cmd, output := c.command(statePath("engine", "entrypoint"), slices.Concat(entry[1:], c.Args)), must(os.Create(statePath("container.log")))
	cmd.Stdout, cmd.Stderr = output, output
	orExit(cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for !bytes.Contains(must(os.ReadFile(output.Name())), []byte("Started queue manager")) {
		select {
		case err := <-ended:
			log.Fatalf("the container ended: %v\n%s", err, must(os.ReadFile(output.Name())))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func entryPoint(args []string) {
	daemon.RelocateContainer(statePath("root"), must(strconv.Atoi(os.Getenv("MQ_PORT"))), "127.0.0.1:"+os.Getenv("HTTPS_PORT"))
	os.Exit(run(context.Background(), append([]string{"qmgrd"}, args...), os.Stdin, os.Stdout, os.Stderr))
}

// volume returns the directory of the only named volume, where guideShell finds the queue manager to end it.
func volume() string {
	orExit(os.MkdirAll(statePath("data"), 0o755))
	return statePath("data")
}

// mounts reads SOURCE:TARGET[:MODE].
func mounts(specs []string) map[string]string {
	sources := map[string]string{}
	for _, spec := range specs {
		parts := strings.Split(spec, ":")
		if sources[parts[1]] = volume(); strings.Contains(parts[0], "/") {
			sources[parts[1]] = must(filepath.Abs(parts[0]))
		}
	}
	return sources
}

// execIn runs [-i] NAME [--] COMMAND... in the container.
func execIn(args []string) {
	var c container
	orExit(yaml.Unmarshal(must(os.ReadFile(statePath("container.yaml"))), &c))
	var stdin io.Reader
	if args[0] == "-i" {
		stdin, args = os.Stdin, args[1:]
	}
	if args[0] != c.Name {
		log.Fatalf("there is no container %s, only %s", args[0], c.Name)
	}
	if args = args[1:]; args[0] == "--" {
		args = args[1:]
	}
	cmd := c.command(must(exec.LookPath(args[0])), args[1:])
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, os.Stdout, os.Stderr
	orExit(cmd.Run())
}

func docker(args []string) {
	switch {
	case args[0] == "load": // the Dockerfile describes the same image
	case args[0] == "exec":
		execIn(args[1:])
	case args[0] == "run":
		dockerRun(args[1:])
	case strings.Join(args, " ") == "compose up -d":
		composeUp()
	default:
		orExit(errors.ErrUnsupported)
	}
}

func dockerRun(args []string) {
	var c container
	flags := pflag.NewFlagSet("docker run", pflag.ExitOnError)
	flags.SetInterspersed(false)
	flags.BoolP("detach", "d", false, "")
	flags.Bool("read-only", false, "")
	flags.StringVar(&c.Name, "name", "", "")
	flags.StringArrayVarP(&c.Env, "env", "e", nil, "")
	flags.StringArrayVarP(&c.Ports, "publish", "p", nil, "")
	volumes := flags.StringArrayP("volume", "v", nil, "")
	orExit(flags.Parse(args))
	if c.Image, c.Mounts = flags.Arg(0), mounts(*volumes); flags.NArg() > 1 {
		c.Args = flags.Args()[1:]
	}
	c.start()
}

func composeUp() {
	var file struct {
		Services map[string]struct {
			Image                   string
			Command, Ports, Volumes []string
			Environment             map[string]string
		}
	}
	orExit(yaml.Unmarshal(must(os.ReadFile("compose.yaml")), &file))
	for name, s := range file.Services {
		c := container{Name: name, Image: s.Image, Args: s.Command, Ports: s.Ports, Mounts: mounts(s.Volumes)}
		for variable, value := range s.Environment {
			c.Env = append(c.Env, variable+"="+value)
		}
		c.start()
	}
}

func kubectl(args []string) {
	switch line := strings.Join(args, " "); {
	case args[0] == "exec":
		execIn(args[1:])
	case strings.HasPrefix(line, "create secret "):
		createSecret(args[3], args[4:])
	case strings.HasPrefix(line, "apply -f "):
		apply(args[2])
	case line == "rollout status statefulset qm1": // apply has waited
	default:
		orExit(errors.ErrUnsupported)
	}
}

func createSecret(name string, options []string) {
	for _, option := range options {
		flag, value, _ := strings.Cut(option, "=")
		key, source, _ := strings.Cut(value, "=")
		switch flag {
		case "--cert":
			writeState(statePath("secret", name, "tls.crt"), must(os.ReadFile(value)))
		case "--key":
			writeState(statePath("secret", name, "tls.key"), must(os.ReadFile(value)))
		case "--from-file":
			writeState(statePath("secret", name, key), must(os.ReadFile(source)))
		case "--from-literal":
			writeState(statePath("secret", name, key), []byte(source))
		default:
			orExit(errors.ErrUnsupported)
		}
	}
}

// manifest has the fields of a ConfigMap and a StatefulSet that affect the queue manager.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Claims   []manifest `yaml:"volumeClaimTemplates"`
		Template struct {
			Spec struct {
				Containers []podContainer
				Volumes    []podVolume
			}
		}
	}
}

type podContainer struct {
	Image  string
	Args   []string
	Env    []struct{ Name, Value string }
	Ports  []map[string]string
	Mounts []map[string]string `yaml:"volumeMounts"`
}

type podVolume struct {
	Name      string
	ConfigMap map[string]string `yaml:"configMap"`
	Secret    map[string]string
}

func apply(file string) {
	for documents := yaml.NewDecoder(must(os.Open(file))); ; {
		var m manifest
		err := documents.Decode(&m)
		if err == io.EOF {
			return
		}
		orExit(err)
		for key, text := range m.Data {
			writeState(statePath(m.Kind, m.Metadata.Name, key), []byte(text))
		}
		if m.Kind == "StatefulSet" {
			startPod(&m)
		}
	}
}

func startPod(set *manifest) {
	pod, sources := set.Spec.Template.Spec, map[string]string{set.Spec.Claims[0].Metadata.Name: volume()}
	for _, v := range pod.Volumes {
		if sources[v.Name] = statePath("secret", v.Secret["secretName"]); v.ConfigMap != nil {
			sources[v.Name] = statePath("ConfigMap", v.ConfigMap["name"])
		}
	}
	spec := pod.Containers[0]
	c := container{Name: set.Metadata.Name + "-0", Image: spec.Image, Args: spec.Args, Mounts: map[string]string{}}
	for _, variable := range spec.Env {
		c.Env = append(c.Env, variable.Name+"="+variable.Value)
	}
	for _, port := range spec.Ports {
		c.Ports = append(c.Ports, port["containerPort"])
	}
	for _, mount := range spec.Mounts {
		c.Mounts[mount["mountPath"]] = sources[mount["name"]]
	}
	c.start()
}
