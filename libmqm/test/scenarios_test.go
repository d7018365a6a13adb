//go:build linux

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// runEach runs scenarios under AddressSanitizer, each with its own queue manager.
func runEach(t *testing.T, scenarios string, prepare func(*rig)) {
	for scenario := range strings.FieldsSeq(scenarios) {
		t.Run(scenario, func(t *testing.T) {
			r := newRig(t, "asan")
			prepare(r)
			r.run(scenario)
		})
	}
}

const eitherBinding = `units_of_work reused_descriptor conversion_and_truncation attributes passed_context asynchronous_puts
	distribution_list subscriptions properties_travel emoji consumers start_and_wait competing_consumers reconnection
	clean_restart waiting_get_reconnects broken_connection suspended_wait puts_before_exit ended_threads
	idle_reconnection handler_ends_reconnection`

func TestLocalProgram(t *testing.T) {
	testtier.Long(t)
	runEach(t, eitherBinding+" closed_descriptors descriptor_in_handle suspended_reconnection disconnect_during_get init_reaps_agents"+
		" refused_while_idle property_calls null_pointers wrong_structures short_structures stale_handles oversized_call threads forks",
		func(*rig) {})
}

func TestClientProgram(t *testing.T) {
	testtier.Long(t)
	runEach(t, eitherBinding, func(r *rig) {
		r.env = append(r.env, "MQ_CONNECT_TYPE=CLIENT", "MQSERVER="+testnet.ClientChannel+"/TCP/"+r.ConnName())
	})
}

func TestAgentLifetime(t *testing.T) {
	testtier.Long(t)
	runEach(t, "unobtrusive_agent killed_agent killed_program deregistered_before_loss", (*rig).watchAgent)
}

// The sanitizer's own allocator can deadlock in the child of a program with threads, so this test runs without it.
func TestThreadsAndForksLoseNothing(t *testing.T) {
	testtier.Long(t)
	newRig(t, "plain").run("threads_and_forks")
}

func TestValgrindFindsNoUninitialisedBytes(t *testing.T) {
	testtier.Long(t)
	if _, err := exec.LookPath("valgrind"); err != nil {
		t.Skip("SKIPPED: Valgrind is not installed")
	}
	newRig(t, "plain").run("uninitialised_outputs", "valgrind", "-q", "--error-exitcode=1")
}

func TestAgentThatCannotStartIsReported(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	for script, want := range map[string]string{
		"":            "No such file",
		"#!/bin/sh\n": "ended at once",
		"#!/bin/sh\nprintf 9999 >&3\nexec /bin/cat <&3\n": "another version",
	} {
		if r.vacate("qmgrd-mqi"); script != "" {
			r.write("qmgrd-mqi", script)
		}
		if got := r.run("missing_agent"); !strings.Contains(got, want) {
			t.Errorf("standard error has %q, want %q", got, want)
		}
	}
}

func needRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: this needs root; make test-root runs this test")
	}
}

func TestPrivilegedProgramIgnoresItsEnvironment(t *testing.T) {
	testtier.Long(t)
	needRoot(t)
	if _, err := os.Stat("/var/mqm/mqclient.ini"); err == nil {
		t.Skip("SKIPPED: this machine's mqclient.ini could name another host")
	}
	r := newRig(t, "plain")
	r.defineChannels()
	r.env = append(r.env, "MQSERVER=VARIABLE/TCP/"+r.ConnName(), "HOME="+r.dir)
	r.write("mqclient.ini", "CHANNELS:\n ServerConnectionParms = INI/TCP/"+r.ConnName())
	if stderr := r.run("privileged_program"); strings.Count(stderr, `ignores "MQSERVER"`) != 1 {
		t.Errorf("want one notice about MQSERVER:\n%s", stderr)
	}
}

func TestOrdinaryUserIsHeldToAuthorityRecords(t *testing.T) {
	testtier.Long(t)
	needRoot(t)
	r := newRig(t, "asan")
	for _, path := range []string{filepath.Dir(r.dir), r.dir, r.DataDir, filepath.Join(r.dir, "qmgrd-mqi")} {
		r.check(os.Chmod(path, 0o755))
	}
	r.run("ordinary_user")
}
