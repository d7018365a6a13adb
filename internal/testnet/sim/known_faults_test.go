package sim

// knownFault is a wrong result that the product still has. Its fix removes the entry. SIM_STRICT makes entries fail.
type knownFault struct {
	name   string
	covers func(violation) bool
}

var knownFaults = []knownFault{
	// The version of a retained publication disappears with it, so a neighbor can bring an older one back.
	{"restart-revives", func(v violation) bool {
		return v.is(wentBack) && v.thisOrLater(func(m *message) bool {
			return !m.persistent && v.sincePut(restart, crash).on(v.node).unrepairedAt(m.sent).exist()
		})
	}},
	{"removal-revives", func(v violation) bool {
		return v.is(wentBack) && (v.clears().on(v.node).exist() || v.thisOrLater(func(m *message) bool { return m.expires }))
	}},
}
