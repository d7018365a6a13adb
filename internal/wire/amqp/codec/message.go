package codec

// Field numbers of the header and properties sections.
const (
	HeaderDurable  = 0
	HeaderPriority = 1
	HeaderTTL      = 2

	PropertyMessageID     = 0
	PropertyTo            = 2
	PropertySubject       = 3
	PropertyReplyTo       = 4
	PropertyCorrelationID = 5
	PropertyExpiryTime    = 8
	PropertyCreationTime  = 9
	PropertyGroupID       = 10
	PropertyGroupSequence = 11
)

// Message is a message split into its sections, which keep their descriptors. Delivery annotations are left out, because
// they are meant for the next peer only.
type Message struct {
	Header, Annotations, Properties, ApplicationProperties Value

	Body       []byte // the body sections and the footer
	SingleBody Value  // the body, if it is one section and there is no footer
}

// ParseMessage checks and splits a message. The result refers to b.
func ParseMessage(b []byte) (m Message, err error) {
	for last := Unknown; len(b) > 0; {
		section, rest, err := Parse(b)
		if err != nil {
			return m, err
		}
		d, content := section.Described()
		switch {
		case d < DescHeader || d > DescFooter || !fitsSection(d, content.Type()):
			return m, Errorf(DecodeError, "the message contains a value that is not a message section")
		case !mayFollow(last, d):
			return m, Errorf(DecodeError, "message section 0x%x cannot follow section 0x%x", uint64(d), uint64(last))
		case d == DescHeader:
			m.Header = section
		case d == DescMessageAnnotations:
			m.Annotations = section
		case d == DescProperties:
			m.Properties = section
		case d == DescApplicationProperties:
			m.ApplicationProperties = section
		case d >= DescData && m.Body == nil:
			if m.Body = b; len(rest) == 0 && d != DescFooter {
				m.SingleBody = section
			}
		}
		last, b = d, rest
	}
	return m, nil
}

func fitsSection(d Descriptor, t Type) bool {
	switch d {
	case DescValue:
		return true
	case DescData:
		return t == TypeBinary
	case DescHeader, DescProperties, DescSequence:
		return t == TypeList
	}
	return t == TypeMap || t == TypeNull
}

func mayFollow(last, next Descriptor) bool {
	if last < DescData {
		return next > last
	}
	return next == DescFooter && last != DescFooter || next == last && next < DescValue
}

// AppendBodyStart appends the start of a body section, which size bytes of a binary or a string must follow. A string
// needs DescValue.
func AppendBodyStart(dst []byte, section Descriptor, t Type, size int) []byte {
	code := byte(codeBinary8)
	if t == TypeString {
		code = codeString8
	}
	return appendSize(appendDescriptor(dst, section), code, size)
}
