//go:build !race && !invariants

package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/testnet"
	"github.com/qmgrd/qmgrd/internal/testtier"
)

func (r *region) runRelease(program string) {
	for _, h := range r.hosts {
		h.released = program
	}
}

func (r *region) stop() {
	for _, h := range r.hosts {
		h.want(0, "", "qmgrd", "stop", "QM1", "-w")
	}
}

func TestRecoveryGroupOfEachRelease(t *testing.T) {
	testtier.Long(t)
	for _, release := range testnet.ReleasesSince(testnet.FifthRelease) {
		for _, how := range []string{"stopped", "killed", "one site at a time"} {
			t.Run(release+" "+how, func(t *testing.T) {
				t.Parallel()
				upgradeRegions(t, testnet.Released(t, release), how)
			})
		}
	}
}

func upgradeRegions(t *testing.T, released, how string) {
	east, west := newRegions(t, 1)
	east.runRelease(released)
	west.runRelease(released)
	east.startBoth()
	east.mqsc("DEFINE QLOCAL(A)\nDEFINE QLOCAL(B)\n" +
		"DEFINE SUB(A) TOPICSTR('news') DEST(A) PSPROP(NONE)\nDEFINE SUB(B) TOPICSTR('news') DEST(B) PSPROP(NONE)")
	queued, published := []string{"first"}, []string{}
	send := func(word string) {
		queued, published = append(queued, word), append(published, word, strings.Repeat(word, 10_000))
		east.put(word)
		east.do(word+"\n"+strings.Repeat(word, 10_000), "qmgrd", "publish", "QM1", "news", "--persistent")
		east.awaitCopy()
	}
	send("old")
	end := (*region).stop
	if how == "killed" {
		end = (*region).kill
	}
	if how != "one site at a time" {
		end(east)
	}
	end(west)
	west.runRelease("")
	west.start()
	if how == "one site at a time" {
		send("mixed")
		end(east)
	}
	east.runRelease("")
	east.start()
	send("new")
	east.recover("switch")
	west.wantQueue("Q", strings.Join(queued, " "))
	west.wantQueue("A", strings.Join(published, " "))
	west.wantQueue("B", strings.Join(published, " "))
}
