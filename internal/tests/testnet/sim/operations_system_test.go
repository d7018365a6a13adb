package sim

import (
	"regexp"
	"slices"
	"time"
)

// These operations damage a system queue. The operator repairs it with the command that the log gives.

const (
	deleteSystemQueue = "delete a system queue"
	loseState         = "lose the hierarchy state"

	stateQueue          = "SYSTEM.HIERARCHY.STATE"
	clusterCommandQueue = "SYSTEM.CLUSTER.COMMAND.QUEUE"
)

var interManagerQueues = []string{publicationQueue, "SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ"}

var systemOperations = []operation{
	{name: deleteSystemQueue, claim: machine, run: action.deleteSystemQueue},
	{name: loseState, claim: machine, applies: func(n *node) bool { return len(n.neighbors()) > 0 }, run: action.loseState},
}

// deleteSystemQueue first makes the queue's readers close it. The deletion fails unless the queue is empty.
func (a action) deleteSystemQueue() {
	n, queue := a.node, pick(a.rand, interManagerQueues...)
	if n.member {
		queue = pick(a.rand, queue, clusterCommandQueue, clusterXmitQueue)
	}
	a.object = queue
	release, resume := "ALTER QLOCAL("+queue+") GET(DISABLED)", "ALTER QLOCAL("+queue+") GET(ENABLED)"
	readByPubSub := slices.Contains(interManagerQueues, queue)
	if readByPubSub {
		release, resume = "ALTER QMGR PSMODE(DISABLED)", "ALTER QMGR PSMODE(ENABLED)"
	}
	a.once(release)
	time.Sleep(time.Second)
	err := n.try("DELETE QLOCAL(" + queue + ")")
	a.w.reach(systemQueueDeleted, err == nil)
	if readByPubSub || err != nil {
		n.insist(resume)
	}
	time.Sleep(a.lasts)
	n.defineAsAdvised(queue)
}

func (a action) loseState() { a.emptyStateQueue(pick(a.rand, true, false)) }

func (a action) emptyStateQueue(deleteIt bool) {
	n, command := a.node, "CLEAR QLOCAL("+stateQueue+")"
	if deleteIt {
		a.object, command = stateQueue, "DELETE QLOCAL("+stateQueue+") PURGE"
	}
	a.once(command)
	start := a.keepStopped(n)
	start()
	time.Sleep(a.lasts)
	n.defineAsAdvised(stateQueue)
	n.insist("ALTER QMGR PSMODE(ENABLED)")
}

var advisedDefinition = regexp.MustCompile(`DEFINE QLOCAL\((SYSTEM[.A-Z]+)\)(?: [A-Z]+\([^)]*\))*`)

// defineAsAdvised waits until the log says how to define a queue, if that is missing.
func (n *node) defineAsAdvised(queue string) {
	for began := time.Now(); len(n.display("QLOCAL(%s)", queue)) == 0; time.Sleep(time.Second + time.Since(began)/2) {
		if command, advised := n.advice.Load(queue); advised {
			n.insist(command.(string))
			return
		}
		if time.Since(began) > day/2 {
			n.w.violate(failed, n, nil, "the log does not say how to define %s", queue)
			return
		}
	}
}
