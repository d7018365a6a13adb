package group_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (m *member) database() string { return m.config.Path("etcd/member/snap/db") }

// waitForCopy returns the member's database once it contains a text.
func (m *member) waitForCopy(t testing.TB, text string) (data []byte) {
	t.Helper()
	testnet.Eventually(t, text+" in the database", func() bool { data, _ = os.ReadFile(m.database()); return bytes.Contains(data, []byte(text)) })
	return data
}

// alterCopy changes a text in place, wherever it is in the member's database.
func (m *member) alterCopy(t testing.TB, from, to string) {
	t.Helper()
	data := m.waitForCopy(t, from)
	f, err := os.OpenFile(m.database(), os.O_WRONLY, 0)
	check(t, err)
	defer f.Close()
	for at := bytes.LastIndex(data, []byte(from)); at >= 0; at = bytes.LastIndex(data[:at], []byte(from)) {
		_, err := f.WriteAt([]byte(to), int64(at))
		check(t, err)
	}
}

func (m *member) waitForFile(t testing.TB, name string) {
	t.Helper()
	testnet.Eventually(t, name, func() bool { _, err := os.Stat(m.config.Path(name)); return err == nil })
}

func (m *member) checkFinds(t testing.TB, text string) {
	t.Helper()
	if found := strings.Join(node.Check(t.Context(), m.config), "\n"); !strings.Contains(found, text) || text == "" && found != "" {
		t.Fatalf("the check found %q, want %q", found, text)
	}
}

// waitVoting waits until the members are active and have three voters.
func waitVoting(t testing.TB, members ...*member) {
	t.Helper()
	var out string
	defer func() {
		if t.Failed() {
			t.Log(out)
		}
	}()
	for _, m := range members {
		testnet.Eventually(t, "three voters on "+m.Name, func() bool {
			out, _ = m.TryMQSC("DISPLAY GROUP")
			return strings.Count(out, "ROLE(VOTER)") == 2 && strings.Contains(out, "ROLE(LEADER)") && strings.Count(out, "(ACTIVE)") == len(members)
		})
	}
}

func TestBadCopyIsReplaced(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, c := members[0], members[2]
	a.share("Q", "DESCR('description')")
	sent := []string{"PAY-0100", strings.Repeat("x", 9000) + "LONG-0100"}
	for name, damage := range map[string]func(*testing.T){
		"message and definition": func(t *testing.T) {
			c.alterCopy(t, "PAY-0100", "PAY-0900")
			c.checkFinds(t, `on shared queue "Q" is damaged`)
			c.alterCopy(t, "description", "distinction")
			c.checkFinds(t, `queue record "Q" is damaged`)
		},
		"truncated file": func(t *testing.T) {
			check(t, os.Truncate(c.database(), 20000))
			c.checkFinds(t, "truncated")
		},
		"earlier state": func(t *testing.T) {
			dir, earlier := c.config.Path("etcd"), c.config.Path("earlier")
			check(t, os.CopyFS(earlier, os.DirFS(dir)))
			c.Start()
			waitVoting(t, members...)
			a.Put("Q", c.Drain("Q")...)
			c.Stop()
			check(t, errors.Join(os.RemoveAll(dir), os.Rename(earlier, dir)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			waitVoting(t, members...)
			c.Put("Q", sent...)
			c.Stop()
			c.checkFinds(t, "")
			check(t, os.RemoveAll(c.config.Path("etcd.damaged")))
			damage(t)
			c.Start()
			c.waitForFile(t, "etcd.damaged")
			waitVoting(t, members...)
			wantTexts(t, c.Drain("Q"), sent...)
		})
	}
	t.Run("while running", func(t *testing.T) {
		testnet.Eventually(t, "the member's own node", func() bool { return strings.HasPrefix(c.faults.etcd(t).Endpoints()[0], "unix:") })
		long := strings.Repeat("x", 9000) + "LATE-0100"
		c.Put("Q", long)
		reader := c.open(t, "Q", mq.BrowseMode)
		testnet.Eventually(t, "the damage to show", func() bool { // etcd answers from its buffer at first
			if data, _ := os.ReadFile(c.database()); bytes.Contains(data, []byte("LATE-0100")) {
				c.alterCopy(t, "LATE-0100", "LATE-0900")
			}
			return is(reader.tryGet(mq.GetOptions{Flags: mqi.MQGMO_BROWSE_FIRST}), mqi.MQRC_OBJECT_DAMAGED)
		})
		equal(t, string(c.Get("Q").Body), long)
	})
	t.Run("deleted while running", func(t *testing.T) {
		waitVoting(t, members...)
		c.Put("Q", sent...)
		check(t, os.Rename(c.config.Path("etcd"), c.config.Path("deleted")))
		c.waitForCopy(t, sent[0])
		waitVoting(t, members...)
		wantTexts(t, c.Drain("Q"), sent...)
	})
}

func TestCheckFindsADamagedDeletion(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.Put("Q", "consumed")
	a.Get("Q")
	a.Stop()
	a.checkFinds(t, "")
	const deletion = "t\n7qsg/QSG1/v/m/" // etcd's mark, then the tag and length of the key
	a.alterCopy(t, deletion+"Q", deletion+"R")
	a.checkFinds(t, "the deletion of key")
}

func TestBackupCanLeaveOutDamagedRecords(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.share("UNDEFINED", "DESCR('TEXT.0100')")
	header := persistent("header")
	header.ReplyTo = "REPLY.0100"
	a.PutMessage("Q", persistent("first"), header, persistent("PAY.0100"), persistent(strings.Repeat("x", 9000)+"LONG.0100"), persistent("last"))
	a.Put("UNDEFINED", "kept")
	a.Stop()
	a.alterCopy(t, ".0100", ".0900")
	a.Start()
	waitJoined(t, a)
	if _, err := sharing.Backup(t.Context(), a.faults.etcd(t), "QSG1", io.Discard, nil); err == nil || !strings.Contains(err.Error(), "--accept-loss") {
		t.Fatalf("a backup of damaged records gave %v", err)
	}
	var archive bytes.Buffer
	skipped := 0
	counts, err := sharing.Backup(t.Context(), a.faults.etcd(t), "QSG1", &archive, func(error) { skipped++ })
	check(t, err)
	equal(t, counts, sharing.Counts{Definitions: 2, Messages: 3})
	equal(t, skipped, 4)

	fresh := newMember(t, "FRESH", node.Config{}, testnet.Options{})
	fresh.Start()
	waitJoined(t, fresh)
	fresh.MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	fresh.share("UNDEFINED", "")
	fresh.Stop()
	_, err = group.Restore(t.Context(), fresh.config, &archive)
	check(t, err)
	fresh.Start()
	waitJoined(t, fresh)
	wantTexts(t, append(fresh.Drain("Q"), fresh.Drain("UNDEFINED")...), "first", "last", "kept")
}

func TestDamageToTheOnlyCopyIsContained(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	header := persistent("header")
	header.ReplyTo = "REPLY.0100"
	a.PutMessage("Q", header, persistent("PAY.0100"), persistent(strings.Repeat("x", 9000)+"LONG.0100"), persistent("sound"))
	a.Stop()
	a.alterCopy(t, ".0100", ".0900")
	equal(t, len(node.Check(t.Context(), a.config)), 3)
	a.Start()
	waitJoined(t, a)
	a.warns(t, "is damaged")
	reader := a.open(t, "Q", mq.InputShared)
	for range 2 {
		wantReason(t, reader.tryGet(mq.GetOptions{}), mqi.MQRC_OBJECT_DAMAGED)
	}
	reader.end()
	wantTexts(t, a.Drain("Q"), "sound")
	a.MQSC("CLEAR QLOCAL(Q)")
	a.Stop()
	a.checkFinds(t, "")

	check(t, os.Truncate(a.database(), 20000))
	a.Start()
	a.WaitLog("AMQ8599E", "truncated")
	a.Put("DLQ", "private")
	wantReason(t, a.tryOpen(t, "Q", mq.Output), mqi.MQRC_CF_NOT_AVAILABLE)
}
