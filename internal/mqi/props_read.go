package mqi

// AppendProps appends the properties that SplitProps would find in the wanted folders of a message. It does not parse
// the other folders, or copy the data.
func AppendProps(props []Property, md *MD, body []byte, wanted func(folder string) bool) []Property {
	format, c := md.Format, Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}
	for depth := 0; MayHoldProps(format) && depth < maxHeaders; depth++ {
		h, rest, err := parseHeader(format, body, c)
		if err != nil {
			break
		}
		if r, ok := h.(*RFH2); ok {
			for _, text := range r.Folders {
				if name, holdsProps := folderHead(text); holdsProps && wanted(name) {
					if more, err := appendFolderProps(props, text); err == nil {
						props = more
					}
				}
			}
		}
		inner, encoding, ccsid := h.follows()
		c.Encoding, c.CCSID = next(*encoding, *ccsid, c.Encoding, c.CCSID)
		format, body = *inner, rest
	}
	return props
}
