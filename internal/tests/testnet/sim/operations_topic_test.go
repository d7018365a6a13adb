package sim

const (
	changePSMode  = "change PSMODE"
	clearTopic    = "clear a retained publication"
	clearGlobally = "clear a retained publication everywhere"
	disableTopic  = "disable a topic"
)

var topicOperations = []operation{
	{name: "subscribe for a while", traffic: []traffic{unwatched, unwatched}, run: action.subscribe},
	{name: "define a subscription for a while", claim: "subscription", traffic: []traffic{unwatched}, run: func(a action) {
		a.define("SUB(BRIEF)", "DEST(SINK) TOPICSTR('"+pick(a.rand, "#", "t/#", "t/news/#", "t/+/A/#", "t/unwatched/#")+"')")
	}},
	{name: "subscribe or unsubscribe", run: func(a action) {
		a.once(pick(a.rand, "DEFINE SUB(OPTIONAL) TOPICSTR('t/optional') DEST(IN)", "DELETE SUB(OPTIONAL)"))
	}},
	{name: clearTopic, run: action.clear},
	{name: "change TREELIFE", run: func(a action) {
		a.change("ALTER QMGR TREELIFE("+pick(a.rand, "0", "1", "60")+")", "ALTER QMGR TREELIFE("+pick(a.rand, "1", "1800")+")")
	}},
	{name: "refresh the proxy subscriptions", run: func(a action) { a.once("REFRESH QMGR TYPE(PROXYSUB)") }},
	{name: changePSMode, run: func(a action) {
		a.change("ALTER QMGR PSMODE("+pick(a.rand, "COMPAT", "DISABLED")+")", "ALTER QMGR PSMODE(ENABLED)")
	}},
	{name: "force a proxy subscription", claim: "topic", run: func(a action) {
		a.define("TOPIC(FORCED)", "PROXYSUB(FORCE) TOPICSTR('t/"+pick(a.rand, "news", "state", "optional", "unwatched")+"')")
	}},
	{name: disableTopic, claim: "topic", run: func(a action) {
		a.define("TOPIC(CLOSED)", "TOPICSTR('t/news') "+pick(a.rand, "PUB", "SUB")+"(DISABLED)")
	}},
}

func (a action) subscribe() {
	a.node.glance(pick(a.rand, unwatchedTopics, unwatchedTopics, "t/optional"), a.lasts)
}

func (a action) clear() {
	topic, scope := pick(a.rand, a.w.retainedTopics()...), pick(a.rand, "LOCAL", "GLOBAL")
	p := a.node.process.Load()
	hasHadNeighbors := p != nil && p.manager.Subscriptions().Retained().KeepsRecords()
	err := a.node.try("CLEAR TOPICSTR('" + topic + "') CLRTYPE(RETAINED) SCOPE(" + scope + ")")
	a.w.locked(func() {
		if err == nil || err == errInterrupted {
			a.object = topic
		}
		if scope == "GLOBAL" {
			a.name, a.mustSpread = clearGlobally, err == nil && hasHadNeighbors
		}
	})
}
