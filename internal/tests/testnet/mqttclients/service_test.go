package mqttclients_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const (
	startService  = "START SERVICE(SYSTEM.MQXR.SERVICE)"
	stopService   = "STOP SERVICE(SYSTEM.MQXR.SERVICE)"
	alterService  = "ALTER SERVICE(SYSTEM.MQXR.SERVICE) "
	serviceStatus = "DISPLAY SVSTATUS(SYSTEM.MQXR.SERVICE)"
)

// withService returns a server with a stopped service and no channel. Its test is not parallel, because a program must not inherit
// the sockets of other tests.
func withService(t *testing.T) *server {
	s := &server{Node: testnet.Start(t, "QM", testnet.Options{Embedded: true, OnDisk: true}), t: t, addr: testnet.FreeAddr(t), version: 5}
	s.MQSC(service)
	return s
}

func TestTheServiceIsBuiltInWithoutAProgram(t *testing.T) {
	s := withService(t)
	for _, program := range []string{" ", "runMQXRService.sh", "+MQ_INSTALL_PATH+/mqxr/bin/runMQXRService.sh",
		`+MQ_INSTALL_PATH+\mqxr\bin\runMQXRService.bat`} {
		s.MQSC(alterService+"STARTCMD('%s') STOPCMD('/missing/endMQXRService.sh')\n"+startService, program)
		s.MQSC(defineChannel, portOf(s.addr))
		s.dial("c").disconnect()
		s.MQSC(stopService + "\nDELETE CHANNEL(MQTT) CHLTYPE(MQTT)")
	}
	s.MQSC(alterService + "STARTCMD('/missing/broker')")
	s.refuses(startService, "/missing/broker")
}

func TestTheServiceRunsAUsersOwnProgram(t *testing.T) {
	for _, program := range []string{"./broker", "./runMQXRService.sh", "+MQ_DATA_PATH+/QM/runMQXRService.sh"} {
		s := withService(t)
		dir := filepath.Join(s.DataDir, s.Name)
		must(t, os.WriteFile(filepath.Join(dir, filepath.Base(program)), []byte("#!/bin/sh\nprintf '%s ' $1 >>calls\n"), 0o700))
		awaitCalls := func(want string) {
			testnet.Eventually(t, program+" with "+want, func() bool {
				calls, _ := os.ReadFile(filepath.Join(dir, "calls"))
				return string(calls) == want
			})
		}
		s.MQSC(alterService+"SERVTYPE(COMMAND) STARTCMD('%s') STARTARG('up') STOPCMD('%[1]s') STOPARG('down')\n"+startService, program)
		awaitCalls("up ")
		s.Restart()
		awaitCalls("up down up ")
		s.MQSC(stopService)
		awaitCalls("up down up down ")
	}
}

func TestAnAlteredServiceStopsAsItWasStarted(t *testing.T) {
	s := withService(t)
	s.MQSC(startService + "\n" + alterService + "STARTCMD('sleep') STARTARG('600')")
	s.refuses(startService)
	s.MQSC(defineChannel, portOf(s.addr))
	s.wantListening(true)
	s.MQSC(stopService)
	s.wantListening(false)

	s.MQSC("DELETE CHANNEL(MQTT) CHLTYPE(MQTT)\n" + startService + "\n" + alterService + "STARTCMD(' ')")
	contains(t, s.MQSC(serviceStatus), "STATUS(RUNNING)")
	s.MQSC(defineChannel, portOf(s.addr))
	s.wantListening(false)
	s.MQSC("START CHANNEL(MQTT)\n" + stopService)
	s.WaitLog("the program of service SYSTEM.MQXR.SERVICE ended")
	s.wantListening(true)
}

func TestARestartOfTheServiceStartsOnlyTheChannelsThatItStopped(t *testing.T) {
	s := withService(t)
	s.MQSC(startService+"\n"+defineChannel, portOf(s.addr))
	s.MQSC(stopService)
	s.wantListening(false)
	s.MQSC(startService)
	s.dial("c").disconnect()
	s.Restart()
	s.wantListening(true)

	for _, script := range []string{
		"STOP CHANNEL(MQTT)\n" + stopService,
		"START CHANNEL(MQTT)\n" + stopService + "\nSTOP CHANNEL(MQTT) IGNSTATE(YES)",
		"START CHANNEL(MQTT)\n" + stopService + "\nDELETE CHANNEL(MQTT) CHLTYPE(MQTT)\n" + fmt.Sprintf(defineChannel, portOf(s.addr)),
	} {
		s.MQSC("%s\n"+startService, script)
		s.wantListening(false)
	}
}
