package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// qmgrdHA is a replicated queue manager. Clients connect to its active instance, whose CPU time and memory are reported.
type qmgrdHA struct {
	instances        [replicas]*qmgrdPeer
	active           *qmgrdPeer
	replicationPorts [replicas]string
}

func newQmgrdHA() Peer {
	p := &qmgrdHA{}
	for n := range replicas {
		p.instances[n], p.replicationPorts[n] = &qmgrdPeer{addr: freeAddr()}, freeAddr()
	}
	return p
}

func (p *qmgrdHA) Name() string { return "qmgrd-ha" }

// create converts a prepared queue manager into the first instance, and creates the others empty.
func (p *qmgrdHA) create(n int) error {
	dir, name := p.instances[n].data, "instance"+strconv.Itoa(n)
	if _, err := os.Stat(filepath.Join(dir, qmgrdName)); err == nil {
		return nil
	}
	var err error
	if n == 0 {
		err = p.instances[n].Prepare(dir)
	} else if err = runIn(dir, "", *qmgrdBin, "create", qmgrdName, "--instance", name); err == nil {
		err = extendIni(dir, qmgrdName, *qmgrdIni)
	}
	if err != nil {
		return err
	}
	stanzas := "\nNativeHALocalInstance:\n Name=" + name + "\n"
	for i, address := range p.replicationPorts {
		stanzas += fmt.Sprintf("NativeHAInstance:\n Name=instance%d\n ReplicationAddress=%s\n", i, address)
	}
	ini := filepath.Join(dir, qmgrdName, "qm.ini")
	text, err := os.ReadFile(ini)
	return errors.Join(err, os.WriteFile(ini, append(text, stanzas...), 0o600))
}

func (p *qmgrdHA) Start(dir string) error {
	for n, instance := range p.instances {
		instance.data = filepath.Join(dir, strconv.Itoa(n))
		if err := p.create(n); err != nil {
			return err
		}
	}
	if err := p.complete(); err != nil {
		return errors.Join(err, p.Stop(true))
	}
	return nil
}

// complete starts the instances that do not run, and waits until all three are in sync.
func (p *qmgrdHA) complete() error {
	for n, instance := range p.instances {
		if instance.Pid() != 0 {
			continue
		}
		argv := append([]string{*qmgrdBin, "start", qmgrdName, "--listen", instance.addr}, strings.Fields(*qmgrdFlags)...)
		if err := instance.run(instance.data, p.replicationPorts[n], []string{"QMGRD_DATA=" + instance.data}, argv...); err != nil {
			return err
		}
	}
	if p.active == nil {
		if err := p.awaitCommit(); err != nil {
			return err
		}
	}
	return retry(func() error {
		dspmq := exec.Cmd{Path: *qmgrdBin, Args: []string{"dspmq", "-o", "nativeha", "-m", qmgrdName}, Env: []string{"QMGRD_DATA=" + p.active.data}}
		out, err := dspmq.CombinedOutput()
		if !strings.Contains(string(out), "QUORUM(3/3)") {
			return errors.Join(err, fmt.Errorf("not all instances are in sync: %s", out))
		}
		return nil
	})
}

// awaitCommit returns when an instance other than the active one has acknowledged a persistent put. It is now the active one.
func (p *qmgrdHA) awaitCommit() error {
	return retry(func() error {
		for _, instance := range p.instances {
			if instance != p.active && putOne(instance) == nil {
				p.active = instance
				return nil
			}
		}
		return errors.New("no instance became active")
	})
}

func putOne(p Peer) error {
	c, err := p.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Put("first", nil, true)
}

func (p *qmgrdHA) Connect() (Conn, error) { return p.active.Connect() }

func (p *qmgrdHA) Stop(hard bool) error {
	var errs [replicas]error
	var stopping sync.WaitGroup
	for n, instance := range p.instances {
		stopping.Go(func() { errs[n] = instance.proc.Stop(hard) })
	}
	stopping.Wait()
	p.active = nil
	return errors.Join(errs[:]...)
}

func (p *qmgrdHA) Pid() int {
	if p.active == nil {
		return 0
	}
	return p.active.Pid()
}
