package authtest

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/mq"
)

// passwordService stands in for saslauthd, and accepts Password for every user. e2e/os-passwords uses the real one.
type passwordService struct {
	net.Listener
	mu    sync.Mutex
	asked []string
}

func startPasswordService(t *testing.T) *passwordService {
	dir, err := os.MkdirTemp("", "sasl") // the path of a socket must be short
	check(t, err)
	s := &passwordService{}
	s.Listener, err = net.Listen("unix", filepath.Join(dir, "mux"))
	check(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := s.Accept(); err == nil; conn, err = s.Accept() {
			s.answer(conn)
		}
	})
	t.Cleanup(func() {
		s.Close()
		serving.Wait()
		os.RemoveAll(dir)
	})
	return s
}

func (s *passwordService) answer(conn net.Conn) {
	defer conn.Close()
	in, fields := bufio.NewReader(conn), make([][]byte, 4)
	for i := range fields {
		var length uint16
		_ = binary.Read(in, binary.BigEndian, &length)
		fields[i] = make([]byte, length)
		_, _ = io.ReadFull(in, fields[i])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, string(fields[0]))
	reply := "\x00\x02NO"
	if string(fields[1]) == Password {
		reply = "\x00\x02OK"
	}
	_, _ = io.WriteString(conn, reply)
}

func (s *passwordService) wasAsked(user string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.asked, user)
}

func TestSystemPasswords(t *testing.T) {
	t.Parallel()
	service, r := startPasswordService(t), newRig(t, "")
	r.MQSC("ALTER QMGR CONNAUTH(FILE) CHLAUTH(DISABLED)\nREFRESH SECURITY")
	r.denies(as("shop"), "qmgrd user add", "PasswordSocket")
	r.addINI("Security:\nPasswordSocket=" + service.Addr().String())
	r.Restart()

	r.admits(as("shop"))
	r.denies(mq.Options{User: "shop", Password: "wrong"}, "saslauthd refuses the login")
	r.denies(as("stranger"), "lacks CONNECT")
	r.post(201, r.browser(), "shop", ordersPath, "over HTTPS")
	r.local("shop", "GET", loginPath, "")
	if status := r.status(r.browser(r.ca.Issue("shop", nil))); status != 401 {
		t.Errorf("a certificate alone gives %d", status)
	}

	session := r.logIn("shop")
	before := r.status(session)
	r.addUser("clerk")
	if after := r.status(session); before != 200 || after != 401 {
		t.Errorf("a session gives %d before REFRESH SECURITY, and %d after it", before, after)
	}

	r.grant("PRINCIPAL('clerk')")
	r.admits(as("clerk"))
	r.denies(mq.Options{User: "clerk", Password: "wrong"}, "the password of user clerk is wrong")
	owner, _ := qmdir.Account()
	for _, user := range []string{"root", "ROOT", "root@corp", "mqm", owner, "Clerk", "thirteen.long", "two words", "UNKNOWN"} {
		r.denies(as(user))
		r.post(401, r.browser(), user, ordersPath, "refused")
		if service.wasAsked(user) || service.wasAsked("clerk") {
			t.Errorf("the service was asked about %s or clerk", user)
		}
	}

	// On the local socket an administrator may give its own password, as CHCKLOCL can demand, but no other administrator's.
	for user, status := range map[string]int{owner: 201, "ROOT": 403} {
		put := r.request(user, "POST", ordersPath, strings.NewReader("local"))
		put.URL.Scheme = "http"
		r.send(status, r.HTTP(), put)
	}

	r.addINI("Security:\nPasswordSocketAdmins=YES")
	r.Restart()
	r.admits(as("root"))
	contains(t, r.findings(), "PasswordSocketAdmins")

	check(t, service.Close())
	r.postpones(as("shop"), "saslauthd at PasswordSocket=")
	r.post(503, r.browser(), "shop", ordersPath, "postponed")
	r.admits(as("clerk"))
}
