package codec

// MaxTransactionID is the longest transaction id that the specification allows.
const MaxTransactionID = 32

// TransactionalState splits a delivery state that belongs to a transaction. It reports false for any other state.
// The id of a malformed one is blank, which no transaction has.
func TransactionalState(state Value) (id string, outcome Value, ok bool) {
	if d, _ := state.Described(); d != DescTransactionalState {
		return "", nil, false
	}
	f := state.Fields()
	raw, outcome := f.Binary(0), f.Typed(1, TypeDescribed, TypeDescribed)
	if f.Err != nil || len(raw) > MaxTransactionID {
		return "", nil, true
	}
	return string(raw), outcome, true
}

// InTransaction returns the state of a delivery whose outcome takes effect when a transaction commits.
func InTransaction(id string, outcome Value) Value {
	return Composite(DescTransactionalState, Binary([]byte(id)), outcome)
}

// Control is a message to a transaction coordinator: a declare, or else a discharge.
type Control struct {
	Declare bool
	ID      string
	Fail    bool
}

// DecodeControl decodes an encoded message to a coordinator.
func DecodeControl(message []byte) (Control, error) {
	m, err := ParseMessage(message)
	if err != nil {
		return Control{}, err
	}
	_, body := m.SingleBody.Described()
	switch f := body.Fields(); {
	case f.Descriptor == DescDeclare && f.Has(0):
		return Control{}, Errorf(NotImplemented, "distributed transactions are not supported")
	case f.Descriptor == DescDeclare:
		return Control{Declare: true}, f.Err
	case f.Descriptor == DescDischarge:
		f.Require(0)
		discharge := Control{ID: string(f.Binary(0)), Fail: f.Bool(1)}
		return discharge, f.Err
	}
	return Control{}, Errorf(DecodeError, "a message to the coordinator must be a declare or a discharge")
}
