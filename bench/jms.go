package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

var jmsBuild = flag.String("jms", "../e2e/java/load/target", "with -page or -parts: Maven's build of e2e/java/load; empty leaves JMS out")

var jmsWarmUp = flag.Duration("jms-warm-up", 15*time.Second, "with -page: how long the JVMs run before they are measured")

// jmsClient is a JVM that runs a program of e2e/java/load against one broker.
type jmsClient struct {
	broker string
	cmd    *exec.Cmd
	in     io.Writer
	out    *bufio.Reader
}

func java(class string, args ...string) []string {
	build, _ := filepath.Abs(*jmsBuild)
	argv := []string{"java", "-Xmx1g", "-cp", build + "/classes:" + build + "/lib/*"}
	if secure != nil {
		argv = append(argv, "-Djavax.net.ssl.trustStore="+secure.trustStore, "-Djavax.net.ssl.trustStorePassword="+storePassword)
	}
	return append(append(argv, "qmgrd.load."+class), args...)
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

func startJMSClient(dir, broker, addr string, c cell) (*jmsClient, error) {
	argv := java("RequestReply", broker, portOf(addr), strconv.FormatBool(secure != nil), strconv.Itoa(c.producers),
		strconv.Itoa(c.consumers), strconv.Itoa(c.size), strconv.FormatBool(c.work == workSelectors))
	j, err := startJVM(dir, argv)
	if err == nil {
		j.broker = broker
	}
	return j, err
}

func startJVM(dir string, argv []string) (*jmsClient, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = dir, os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &jmsClient{cmd: cmd, in: in, out: bufio.NewReader(out)}, cmd.Start()
}

func (j *jmsClient) measure(d time.Duration) (s sample, err error) {
	if _, err = fmt.Fprintln(j.in, d.Nanoseconds()); err == nil {
		_, err = fmt.Fscanln(j.out, &s.rate, &s.sent, &s.received)
	}
	return s, err
}

func (j *jmsClient) stop() {
	j.cmd.Process.Kill()
	j.cmd.Wait()
}

func (m *matrix) compareSelectors() error {
	return m.compareJMS(cell{workSelectors, 10, 8, smallSize, ""}, cell{workSelectors, 1000, 8, smallSize, ""})
}

// compareJMS measures transacted request/reply with qmgrd and with Artemis.
func (m *matrix) compareJMS(cells ...cell) error {
	if *jmsBuild == "" {
		return nil
	}
	dir, err := os.MkdirTemp(m.dir, "jms")
	if err != nil {
		return err
	}
	ours := &qmgrdPeer{addr: freeAddr()}
	defer ours.Stop(true)
	if err := ours.Start(filepath.Join(dir, "qmgrd")); err != nil {
		return err
	}
	var artemis proc
	defer artemis.Stop(true)
	addr := freeAddr()
	acceptor := portOf(addr)
	if secure != nil {
		acceptor += "?sslEnabled=true;keyStorePath=" + secure.keyStore + ";keyStorePassword=" + storePassword
	}
	if err := artemis.run(dir, addr, nil, java("Broker", acceptor, filepath.Join(dir, "artemis"))...); err != nil {
		return err
	}
	peerVersions.Store("Artemis", artemisVersion)
	for _, c := range cells {
		if err := m.runJMSClients(dir, c, map[string]string{"qmgrd": ours.addr, "artemis": addr}); err != nil {
			return err
		}
	}
	return nil
}

func (m *matrix) runJMSClients(dir string, c cell, brokers map[string]string) error {
	var clients []*jmsClient
	for broker, addr := range brokers {
		j, err := startJMSClient(dir, broker, addr, c)
		if err != nil {
			return err
		}
		defer j.stop()
		if _, err := j.measure(*jmsWarmUp); err != nil {
			return fmt.Errorf("%s, %s: %w", broker, c, err)
		}
		clients = append(clients, j)
	}
	for range m.reps {
		for _, j := range clients {
			s, err := j.measure(m.d)
			if err := m.record(c, j.broker, s, err); err != nil {
				return err
			}
		}
	}
	return nil
}
