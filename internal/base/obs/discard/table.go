package discard

import "slices"

// Reason is why the queue manager refused, excluded or dropped a message, or did not trigger. Its String is its name in
// the trace, in explain, in the manual and, for a discard, in the metric's label.
type Reason int

// None is the absence of a reason.
const None Reason = 0

// Kind is a group of reasons.
type Kind int

// The kinds.
const (
	Discard   Kind = iota + 1 // a message is dropped
	Refusal                   // a call fails
	Exclusion                 // a subscription gets no copy of a publication
	NoTrigger                 // no trigger message is put
	Waiting                   // a message stays on its queue
)

type definition struct {
	kind                Kind
	label, text, remedy string
	logged              bool    // for a discard
	codes               []int32 // the reason codes of a refusal
	carried             bool    // another reason has the same code, so only a Cause gives this one
}

var definitions = []definition{None: {}}

func define(d definition) Reason {
	definitions = append(definitions, d)
	return Reason(len(definitions) - 1)
}

// expected defines a discard that is only counted.
func expected(label, text, remedy string) Reason { return decision(Discard, label, text, remedy) }

// unexpected defines a discard that is also logged.
func unexpected(label, text, remedy string) Reason {
	return define(definition{kind: Discard, label: label, text: text, remedy: remedy, logged: true})
}

func refusal(label, text, remedy string, codes ...int32) Reason {
	return define(definition{kind: Refusal, label: label, text: text, remedy: remedy, codes: codes})
}

// carriedRefusal defines a further reason for a code that has one already.
func carriedRefusal(label, text, remedy string, code int32) Reason {
	return define(definition{kind: Refusal, label: label, text: text, remedy: remedy, codes: []int32{code}, carried: true})
}

func decision(kind Kind, label, text, remedy string) Reason {
	return define(definition{kind: kind, label: label, text: text, remedy: remedy})
}

func (r Reason) String() string { return definitions[r].label }

// Text says what happened.
func (r Reason) Text() string { return definitions[r].text }

// Remedy says what an administrator can do.
func (r Reason) Remedy() string { return definitions[r].remedy }

// Cause is an error that a refused call carries, so that nobody has to infer its reason from the reason code.
type Cause struct {
	Reason Reason
	Detail string // names the object and the setting
}

func (c Cause) Error() string { return c.Detail }

// OfCode returns the reason for an MQI reason code, for a refusal that carries no Cause.
func OfCode(code int32) Reason {
	if i := slices.IndexFunc(definitions, func(d definition) bool { return !d.carried && slices.Contains(d.codes, code) }); i >= 0 {
		return Reason(i)
	}
	return CallFailed
}
