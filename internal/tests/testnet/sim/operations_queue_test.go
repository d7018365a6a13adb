package sim

const (
	stopChannel      = "stop a channel"
	stopTrigger      = "turn a trigger off"
	blockQueue       = "block an application's queue"
	blockSystemQueue = "block a system queue"
	blockXmitQueue   = "block a transmission queue"
)

func startChannel(name string) string { return "START CHANNEL(" + name + ") IGNSTATE(YES)" }

var queueOperations = []operation{
	{name: stopChannel, run: func(a action) {
		name := pick(a.rand, a.node.channels...)
		a.change("STOP CHANNEL("+name+")"+pick(a.rand, "", " MODE(FORCE)", " STATUS(INACTIVE)"), startChannel(name))
	}},
	{name: "reset a channel", run: func(a action) { a.once("RESET CHANNEL(" + a.node.channelTo(a.other) + ")") }},
	{name: stopTrigger, applies: func(n *node) bool { return !n.member }, run: func(a action) {
		a.change("ALTER QLOCAL("+a.other.name+") NOTRIGGER", "ALTER QLOCAL("+a.other.name+") TRIGGER")
	}},
	{name: blockQueue, traffic: []traffic{remote}, run: func(a action) {
		if a.node.hasClusterQueue() {
			a.block(pick(a.rand, "IN", "CQ"))
		} else {
			a.block("IN")
		}
		if a.w.shape.trigger == "EVERY" {
			a.node.startConsumer()
		}
	}},
	{name: blockSystemQueue, run: func(a action) {
		a.block(pick(a.rand, append([]string{publicationQueue, clusterCommandQueue}, interManagerQueues...)...))
	}},
	{name: blockXmitQueue, traffic: []traffic{retained}, run: func(a action) { a.block(pick(a.rand, a.node.xmitQueues...)) }},
	{name: "limit units of work", run: func(a action) { a.change("ALTER QMGR MAXUMSGS(20)", "ALTER QMGR MAXUMSGS(10000)") }},
	{name: "retry dead letters", run: func(a action) { a.node.retryDeadLetters() }},
}
