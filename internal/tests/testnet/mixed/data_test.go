package mixed_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func hasPinnedFiles(release string) bool {
	return testnet.IsSince(testnet.FourthRelease, release)
}

// currentProgram returns the qmgrd that make has built, or builds one.
func currentProgram(t *testing.T) string {
	if dir := testnet.BuiltByMake(); dir != "" {
		return filepath.Join(dir, "qmgrd")
	}
	program := filepath.Join(t.TempDir(), "qmgrd")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", program, "../../../../cmd/qmgrd").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

func TestDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	current := currentProgram(t)
	script, err := filepath.Abs("../../../../testdata/upgrade/open.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range testnet.Releases {
		ways := []string{"stopped", "killed"}
		if release != testnet.FirstRelease { // it has no backup command
			ways = append(ways, "backup")
		}
		for _, how := range ways {
			t.Run(release+" "+how, func(t *testing.T) {
				cmd := exec.Command(script, testnet.Released(t, release), current, how)
				if hasPinnedFiles(release) {
					cmd.Args = append(cmd.Args, "pinned")
				}
				if testnet.IsSince(testnet.FifthRelease, release) {
					cmd.Args = append(cmd.Args, "shared")
				}
				if testnet.IsSince(testnet.SixthRelease, release) {
					cmd.Args = append(cmd.Args, "patched")
				}
				cmd.Dir = t.TempDir()
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			})
		}
	}
}

func TestLinkedDirectoryAndKeyDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	current := currentProgram(t)
	script, err := filepath.Abs("../../../../testdata/upgrade/linked.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range testnet.ReleasesSince(testnet.SeventhRelease) {
		for how := range testnet.Ends {
			t.Run(release+" "+how, func(t *testing.T) {
				cmd := exec.Command(script, testnet.Released(t, release), current, how)
				if testnet.IsSince(testnet.EighthRelease, release) {
					cmd.Args = append(cmd.Args, "suffix")
				}
				cmd.Dir = t.TempDir()
				defer testnet.KillAll(filepath.Join(cmd.Dir, "volume"))
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			})
		}
	}
}

// All three instances are down at once, so none can replace its data with a copy from the earlier release.
func TestReplicatedDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	for _, release := range testnet.ReleasesSince(testnet.ThirdRelease) {
		for how, end := range testnet.Ends {
			t.Run(release+" "+how, func(t *testing.T) {
				t.Parallel()
				openReplicated(t, release, end)
			})
		}
	}
}

func openReplicated(t *testing.T, release string, end func(*node)) {
	r := testnet.NewReleasedReplicated(t, "QM1", release)
	r.Start()
	var texts []string
	for i, size := range []int{10, 20_000, 120_000, 700_000, 700_000, 3_000_000} {
		texts = append(texts, strings.Repeat(fmt.Sprint(i), size))
	}
	fill(t, r, "CHECKPOINTED", texts)
	queues := []string{"CHECKPOINTED", "LOGGED"}
	patches := testnet.IsSince(testnet.SixthRelease, release)
	if patches {
		queues = append(queues, fillSubscribers(t, r, texts)...)
	}
	for _, n := range r.Instances {
		n.Stop()
	}
	if hasPinnedFiles(release) && !slices.ContainsFunc(r.Instances, reachedFormat(6)) {
		t.Fatal("the release has pinned no file")
	}
	if patches && !slices.ContainsFunc(r.Instances, reachedFormat(8)) {
		t.Fatal("the release has patched no header")
	}
	r.Start()
	fill(t, r, "LOGGED", texts)
	for _, step := range []func(*node){end, (*node).Upgrade} {
		for _, n := range r.Instances {
			step(n)
		}
	}
	if !patches { // the upgraded instances must agree on the newer format
		queues = append(queues, fillSubscribers(t, r, texts)...)
	}
	active := r.AwaitInSync()
	expectReplicated(t, r, queues, texts)
	active.Kill()
	expectReplicated(t, r, queues, texts)
	for _, n := range r.Instances {
		if strings.Contains(n.Log(), "AMQ3206E") {
			t.Error("an instance has given up its data")
		}
	}
}

func reachedFormat(least int) func(*node) bool {
	return func(n *node) bool {
		text, _ := os.ReadFile(filepath.Join(n.Dir(), "meta", "format"))
		var format int
		_, err := fmt.Sscanf(string(text), "qmgrd-store %d", &format)
		return err == nil && format >= least
	}
}

// withQueue calls use with the open queue. It leaves a unit of work uncommitted, which backs it out.
func withQueue(t *testing.T, n *node, queue string, mode mq.OpenMode, use func(*mq.Queue) error) error {
	c, err := n.TryConnect(t.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	q, err := c.Open(t.Context(), queue, mode)
	if err != nil {
		return err
	}
	return use(q)
}

const emptyQueue = "DEFINE QLOCAL(%s) REPLACE\nCLEAR QLOCAL(%[1]s)\n"

// fill creates a queue with persistent messages.
func fill(t *testing.T, r *testnet.Replicated, queue string, texts []string) {
	putAfter(t, r, fmt.Sprintf(emptyQueue, queue), queue, texts)
}

// fillSubscribers publishes to enough queues for their headers to be stored as patches, and returns the queues.
func fillSubscribers(t *testing.T, r *testnet.Replicated, texts []string) []string {
	queues := []string{"S1", "S2", "S3", "S4"}
	script := "DEFINE TOPIC(NEWS) TOPICSTR('news') REPLACE\nDEFINE QALIAS(NEWS) TARGET(NEWS) TARGTYPE(TOPIC) REPLACE\n"
	for _, queue := range queues {
		script += fmt.Sprintf(emptyQueue+"DEFINE SUB(%[1]s) TOPICSTR('news') DEST(%[1]s) PSPROP(NONE) REPLACE\n", queue)
	}
	r.AwaitInSync() // patches need every instance's consent
	putAfter(t, r, script, "NEWS", texts)
	return queues
}

// putAfter runs a script and puts persistent messages. It starts again if an election interrupts it.
func putAfter(t *testing.T, r *testnet.Replicated, script, queue string, texts []string) {
	r.Retry("fill "+queue, func(n *node) error {
		if _, err := n.TryMQSC(script); err != nil {
			return err
		}
		return withQueue(t, n, queue, mq.Output, func(q *mq.Queue) error {
			for _, text := range texts {
				m := mq.NewText(text)
				m.Persistence = mq.Persistent
				if err := q.Put(t.Context(), m, mq.PutOptions{}); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func expectReplicated(t *testing.T, r *testnet.Replicated, queues, texts []string) {
	for _, queue := range queues {
		r.WaitFor("DISPLAY QLOCAL("+queue+") CURDEPTH", fmt.Sprintf("CURDEPTH(%d)", len(texts)))
		r.Retry("read "+queue, func(n *node) error {
			return withQueue(t, n, queue, mq.InputShared, func(q *mq.Queue) error {
				for i, text := range texts {
					m, err := q.Get(t.Context(), mq.GetOptions{Syncpoint: true})
					if err != nil {
						return err
					}
					if string(m.Body) != text {
						return fmt.Errorf("message %d has changed", i)
					}
				}
				return nil
			})
		})
	}
}

func TestDiskThatFanOutHasFilled(t *testing.T) {
	testtier.Long(t)
	if out, err := exec.Command("unshare", "-rm", "true").CombinedOutput(); err != nil {
		t.Skipf("no mount namespace: %v: %s", err, out)
	}
	script, err := filepath.Abs("../../../../testdata/upgrade/fan-out.sh")
	if err != nil {
		t.Fatal(err)
	}
	current := currentProgram(t)
	for _, how := range []string{"stopped", "killed"} {
		cmd := exec.Command("unshare", "-rm", script, testnet.Released(t, testnet.FourthRelease), current, how)
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", how, err, out)
		}
	}
}
