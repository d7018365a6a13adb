package sim

// knownFault is a wrong result that the product still has. Its fix removes the entry. SIM_STRICT makes entries fail.
type knownFault struct {
	name   string
	covers func(violation) bool
}

var knownFaults []knownFault
