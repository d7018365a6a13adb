package codec

// Terminus is a source or a target.
type Terminus struct {
	Address      string
	Durable      uint32
	ExpiryPolicy string
	Timeout      uint32 // seconds
	Dynamic      bool
	Capabilities []string

	// Only a source has these.
	DistributionMode string
	Selector         string
	NoLocal          bool
	Filter           Value // the filter set
	DefaultOutcome   Value
}

// DecodeTerminus decodes a source or a target, as kind says.
func DecodeTerminus(v Value, kind Descriptor) (*Terminus, error) {
	f := v.Fields()
	if f.Descriptor != kind {
		return nil, Errorf(InvalidField, "the link has no valid source or target")
	}
	t := &Terminus{Address: f.Text(0), Durable: f.Uint(1, 0), ExpiryPolicy: f.Text(2), Timeout: f.Uint(3, 0), Dynamic: f.Bool(4)}
	if policy := f.At(5).Lookup("lifetime-policy"); t.Dynamic && !policy.IsNull() {
		if d, _ := policy.Described(); d != DescDeleteOnClose {
			return nil, Errorf(NotImplemented, "the only lifetime-policy is delete-on-close")
		}
	}
	if kind == DescTarget {
		t.Capabilities = f.At(6).Symbols()
		return t, f.Err
	}
	t.DistributionMode, t.DefaultOutcome, t.Capabilities = f.Text(6), f.Typed(8, TypeDescribed, TypeDescribed), f.At(10).Symbols()
	var filters []Value
	hasSelector := false
	for key, filter := range f.Typed(7, TypeMap, TypeMap).Pairs() {
		switch d, text := filter.Described(); {
		case filter.IsNull():
			continue
		case d == DescNoLocal:
			t.NoLocal = true
		case d != DescSelector:
			return nil, Errorf(NotImplemented, "filter %.60q is not supported; only a selector and no-local are", key.Text())
		case hasSelector || text.Type() != TypeString:
			return nil, Errorf(InvalidField, "a source can have one selector, which must be a string")
		default:
			t.Selector, hasSelector = text.Text(), true
		}
		filters = append(filters, key, filter)
	}
	if filters != nil {
		t.Filter = Map(filters...)
	}
	return t, f.Err
}

// Encode returns the terminus as a source or a target.
func (t *Terminus) Encode(kind Descriptor) Value {
	fields := []Value{Optional(t.Address, String), Optional(t.Durable, Uint), Optional(t.ExpiryPolicy, Symbol), Optional(t.Timeout, Uint),
		Optional(t.Dynamic, Bool), nil}
	if kind == DescSource {
		outcomes := Symbols("amqp:accepted:list", "amqp:rejected:list", "amqp:released:list", "amqp:modified:list")
		fields = append(fields, Optional(t.DistributionMode, Symbol), t.Filter, t.DefaultOutcome, outcomes)
	}
	return Composite(kind, append(fields, Symbols(t.Capabilities...))...)
}
