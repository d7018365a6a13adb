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

var jmsBuild = flag.String("jms", "../e2e/java/load/target", "with -page: where Maven has built e2e/java/load; empty leaves JMS out")

// jmsWarmUp lets the JVMs compile what they run most.
const jmsWarmUp = 15 * time.Second

// jmsClient is a JVM that runs qmgrd.load.RequestReply against one broker.
type jmsClient struct {
	broker string
	cmd    *exec.Cmd
	in     io.Writer
	out    *bufio.Reader
}

func java(class string, args ...string) []string {
	build, _ := filepath.Abs(*jmsBuild)
	return append([]string{"java", "-Xmx1g", "-cp", build + "/classes:" + build + "/lib/*", "-Djavax.net.ssl.trustStore=" + secure.trustStore,
		"-Djavax.net.ssl.trustStorePassword=" + storePassword, "qmgrd.load." + class}, args...)
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

func startJMSClient(dir, broker, addr string, c cell) (*jmsClient, error) {
	argv := java("RequestReply", broker, portOf(addr), "true", strconv.Itoa(c.producers), strconv.Itoa(c.size))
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
	return &jmsClient{broker, cmd, in, bufio.NewReader(out)}, cmd.Start()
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

// compareJMS measures transacted request/reply over TLS, with qmgrd and with Artemis.
func (m *matrix) compareJMS() error {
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
	acceptor := portOf(addr) + "?sslEnabled=true;keyStorePath=" + secure.keyStore + ";keyStorePassword=" + storePassword
	if err := artemis.run(dir, addr, nil, java("Broker", acceptor, filepath.Join(dir, "artemis"))...); err != nil {
		return err
	}
	return m.runJMSClients(dir, map[string]string{"qmgrd": ours.addr, "artemis": addr})
}

func (m *matrix) runJMSClients(dir string, brokers map[string]string) error {
	c := cell{workJMS, 8, 8, smallSize, "TLS"}
	var clients []*jmsClient
	for broker, addr := range brokers {
		j, err := startJMSClient(dir, broker, addr, c)
		if err != nil {
			return err
		}
		defer j.stop()
		if _, err := j.measure(jmsWarmUp); err != nil {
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
