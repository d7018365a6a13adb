package codec

// Descriptor identifies a described type.
type Descriptor uint64

// The descriptors of the specification, and of the filters for JMS.
const (
	Unknown Descriptor = 0

	DescOpen        Descriptor = 0x10
	DescBegin       Descriptor = 0x11
	DescAttach      Descriptor = 0x12
	DescFlow        Descriptor = 0x13
	DescTransfer    Descriptor = 0x14
	DescDisposition Descriptor = 0x15
	DescDetach      Descriptor = 0x16
	DescEnd         Descriptor = 0x17
	DescClose       Descriptor = 0x18
	DescError       Descriptor = 0x1d

	DescReceived           Descriptor = 0x23
	DescAccepted           Descriptor = 0x24
	DescRejected           Descriptor = 0x25
	DescReleased           Descriptor = 0x26
	DescModified           Descriptor = 0x27
	DescSource             Descriptor = 0x28
	DescTarget             Descriptor = 0x29
	DescDeleteOnClose      Descriptor = 0x2b
	DescCoordinator        Descriptor = 0x30
	DescDeclare            Descriptor = 0x31
	DescDischarge          Descriptor = 0x32
	DescDeclared           Descriptor = 0x33
	DescTransactionalState Descriptor = 0x34

	DescSASLMechanisms Descriptor = 0x40
	DescSASLInit       Descriptor = 0x41
	DescSASLChallenge  Descriptor = 0x42
	DescSASLResponse   Descriptor = 0x43
	DescSASLOutcome    Descriptor = 0x44

	DescHeader                Descriptor = 0x70
	DescDeliveryAnnotations   Descriptor = 0x71
	DescMessageAnnotations    Descriptor = 0x72
	DescProperties            Descriptor = 0x73
	DescApplicationProperties Descriptor = 0x74
	DescData                  Descriptor = 0x75
	DescSequence              Descriptor = 0x76
	DescValue                 Descriptor = 0x77
	DescFooter                Descriptor = 0x78

	DescNoLocal  Descriptor = 0x0000468C_00000003
	DescSelector Descriptor = 0x0000468C_00000004
)

// descriptorNames has the symbolic forms of the descriptors that a client can send.
var descriptorNames = map[string]Descriptor{
	"amqp:open:list": DescOpen, "amqp:begin:list": DescBegin, "amqp:attach:list": DescAttach, "amqp:flow:list": DescFlow,
	"amqp:transfer:list": DescTransfer, "amqp:disposition:list": DescDisposition, "amqp:detach:list": DescDetach,
	"amqp:end:list": DescEnd, "amqp:close:list": DescClose, "amqp:error:list": DescError,
	"amqp:received:list": DescReceived, "amqp:accepted:list": DescAccepted, "amqp:rejected:list": DescRejected,
	"amqp:released:list": DescReleased, "amqp:modified:list": DescModified, "amqp:source:list": DescSource,
	"amqp:target:list": DescTarget, "amqp:coordinator:list": DescCoordinator, "amqp:transactional-state:list": DescTransactionalState,
	"amqp:sasl-init:list": DescSASLInit, "amqp:sasl-response:list": DescSASLResponse,
	"amqp:header:list": DescHeader, "amqp:delivery-annotations:map": DescDeliveryAnnotations,
	"amqp:message-annotations:map": DescMessageAnnotations, "amqp:properties:list": DescProperties,
	"amqp:application-properties:map": DescApplicationProperties, "amqp:data:binary": DescData,
	"amqp:amqp-sequence:list": DescSequence, "amqp:amqp-value:*": DescValue, "amqp:footer:map": DescFooter,
	"apache.org:selector-filter:string": DescSelector, "apache.org:no-local-filter:list": DescNoLocal,
	"amqp:declare:list": DescDeclare, "amqp:discharge:list": DescDischarge, "amqp:delete-on-close:list": DescDeleteOnClose,
}

// maxFields is the number of fields of attach, the longest composite. Further fields are ignored.
const maxFields = 14

// Fields are the fields of a composite value. Their accessors record the first error in Err.
type Fields struct {
	Descriptor Descriptor
	Err        error
	values     [maxFields]Value
}

// Fields splits a described list.
func (v Value) Fields() (f Fields) {
	f.Descriptor, v = v.Described()
	if v.Type() != TypeList {
		f.Err = Errorf(DecodeError, "a described list was expected")
		return f
	}
	for i, b := 0, v.items(); i < maxFields && len(b) > 0; i++ {
		f.values[i], b = cutValue(b)
	}
	return f
}

// At returns a field of any type.
func (f *Fields) At(i int) Value { return f.values[i] }

// Has reports whether a field is present and not null.
func (f *Fields) Has(i int) bool { return !f.values[i].IsNull() }

// Require records an error if a mandatory field is missing.
func (f *Fields) Require(fields ...int) {
	for _, i := range fields {
		if !f.Has(i) && f.Err == nil {
			f.Err = Errorf(InvalidField, "mandatory field %d of type 0x%x is missing", i, uint64(f.Descriptor))
		}
	}
}

// Typed returns a field that must be null or have a type from first to last.
func (f *Fields) Typed(i int, first, last Type) Value {
	t := f.values[i].Type()
	if t >= first && t <= last {
		return f.values[i]
	}
	if t != TypeNull && f.Err == nil {
		f.Err = Errorf(DecodeError, "field %d of type 0x%x has the wrong type", i, uint64(f.Descriptor))
	}
	return nil
}

// Uint returns an unsigned field of up to 32 bits, or its default.
func (f *Fields) Uint(i int, otherwise uint32) uint32 {
	if v := f.Typed(i, TypeUbyte, TypeUint); v != nil {
		return uint32(v.Uint())
	}
	return otherwise
}

// Bool returns a boolean field whose default is false.
func (f *Fields) Bool(i int) bool { return f.Typed(i, TypeBool, TypeBool).Bool() }

// Text returns a string or symbol field.
func (f *Fields) Text(i int) string { return f.Typed(i, TypeString, TypeSymbol).Text() }

// Binary returns a binary field.
func (f *Fields) Binary(i int) []byte { return f.Typed(i, TypeBinary, TypeBinary).Bytes() }
