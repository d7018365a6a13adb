package authtest

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// errDenied is a refusal for wrong credentials or missing authority.
var errDenied = errors.New("not authorized")

// startChannel starts an AMQP or MQTT channel, and returns its address.
func (r *rig) startChannel(chlType, attributes string) string {
	addr := testnet.FreeAddr(r.t)
	_, port, _ := net.SplitHostPort(addr)
	r.MQSC("DEFINE CHANNEL(%[1]s) CHLTYPE(%[1]s) LOCLADDR('127.0.0.1') PORT(%[2]s) %[3]s\nSTART CHANNEL(%[1]s) CHLTYPE(%[1]s)",
		chlType, port, attributes)
	return addr
}

func (r *rig) dial(addr string, config *tls.Config) net.Conn {
	nc, err := net.Dial("tcp", addr)
	check(r.t, err)
	r.t.Cleanup(func() { nc.Close() })
	check(r.t, nc.SetDeadline(time.Now().Add(testnet.Timeout)))
	if config != nil {
		return tls.Client(nc, config)
	}
	return nc
}

func (r *rig) sendAMQP(addr, user, password string) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), testnet.Timeout)
	defer cancel()
	conn, err := amqp.NewConn(ctx, r.dial(addr, nil), &amqp.ConnOptions{SASLType: amqp.SASLTypePlain(user, password)})
	var session *amqp.Session
	var sender *amqp.Sender
	if err == nil {
		defer conn.Close()
		session, err = conn.NewSession(ctx, nil)
	}
	if err == nil {
		sender, err = session.NewSender(ctx, "ORDERS", &amqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	}
	if err == nil {
		err = sender.Send(ctx, amqp.NewMessage([]byte("hi")), nil)
	}
	if err != nil && (strings.Contains(err.Error(), "auth failed") || strings.Contains(err.Error(), "unauthorized-access")) {
		return errDenied
	}
	return err
}

func (r *rig) encodeMQTT(list ...packets.ControlPacket) []byte {
	var b bytes.Buffer
	for _, p := range list {
		check(r.t, p.Write(&b))
	}
	return b.Bytes()
}

func connectPacket(id, user, password string) packets.ControlPacket {
	return &packets.ConnectPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Connect}, ProtocolName: "MQTT", ProtocolVersion: 4,
		ClientIdentifier: id, CleanSession: true, UsernameFlag: true, Username: user, PasswordFlag: true, Password: []byte(password)}
}

func (r *rig) connectMQTT(addr, user, password string) error {
	nc := r.dial(addr, nil)
	defer nc.Close()
	if _, err := nc.Write(r.encodeMQTT(connectPacket("", user, password))); err != nil {
		return err
	}
	reply, err := packets.ReadPacket(nc)
	if err != nil {
		return err
	}
	code := reply.(*packets.ConnackPacket).ReturnCode
	if code == packets.ErrRefusedNotAuthorised {
		return errDenied
	}
	return packets.ConnErrors[code]
}

func tryRequest(c *http.Client, req *http.Request) error {
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	switch {
	case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden:
		return errDenied
	case resp.StatusCode >= 300:
		return fmt.Errorf("status %d: %s", resp.StatusCode, text)
	}
	return err
}

func (r *rig) warnings() string { return strings.Join(r.Status().Warnings, "\n") }

// reports expects a text in the status and in the findings of top.
func (r *rig) reports(problem, text string) {
	r.t.Helper()
	r.WaitTop(problem, text)
	contains(r.t, r.warnings(), text)
}

// reportsNothing disregards the refusals and messages that the test has caused.
func (r *rig) reportsNothing() {
	r.t.Helper()
	top := decode[struct {
		Findings []struct{ Problem, Cause string }
	}](r.t, string(r.Request("GET", "/qmgrd/top")))
	for _, f := range top.Findings {
		if !strings.HasPrefix(f.Problem, "Refused with") && f.Problem != "No consumer" {
			r.t.Fatalf("top reports %+v", f)
		}
	}
	if warnings := r.warnings(); warnings != "" {
		r.t.Fatalf("the status warns: %s", warnings)
	}
}
