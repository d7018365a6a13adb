package agent

import (
	"cmp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The calls on the properties of one message handle.

// propertyName takes the two arguments of a name. A call that uses the cursor does not need one.
func (r *request) propertyName(needed bool) string {
	ccsid := r.int()
	name := r.decode(r.next(), ccsid, mqi.MQRC_PROPERTY_NAME_ERROR)
	if name == "" && needed {
		r.refuse(mqi.MQRC_PROPERTY_NAME_LENGTH_ERR)
	}
	return name
}

// set serves MQSETMP.
func (h *messageHandle) set(r *request) error {
	smpo, pd := abi.DefaultMQSMPO(), abi.DefaultMQPD()
	r.structure(&smpo)
	name := r.propertyName(true)
	r.structure(&pd)
	v, err := decodeValue(r.int(), r.next().data, r.charsets.resolve(smpo.ValueCCSID), smpo.ValueEncoding)
	if err = cmp.Or(r.invalid, err); err != nil {
		return err
	}
	if !strings.HasPrefix(name, fieldPrefix) {
		return h.props.Set(smpo.Options, name, mqi.PD{Support: pd.Support, Context: pd.Context, CopyOptions: pd.CopyOptions}, v, h.validate)
	}
	if err = setField(&abi.MQMD{}, name, v); err == nil {
		h.fields[name], h.setLast[name] = v, true
	}
	return err
}

// source returns the properties among which a name is sought. No wildcard matches a field of the descriptor.
func (h *messageHandle) source(name string) *mqi.Props {
	if !strings.HasPrefix(name, fieldPrefix) {
		return h.props
	}
	v, ok := h.fields[name]
	if (!ok || !h.setLast[name]) && h.md != nil {
		v, ok = getField(h.md, name)
	}
	if !ok {
		return &mqi.Props{}
	}
	return mqi.NewProps([]mqi.Property{{Name: name, Value: v, PD: mqi.DefaultPD()}})
}

// inquire serves MQINQMP.
func (h *messageHandle) inquire(r *request) error {
	impo, pd := abi.DefaultMQIMPO(), abi.DefaultMQPD()
	impoOut, nameOut, name := r.structure(&impo), r.next(), r.propertyName(false)
	pdOut, typ, valueOut, length := r.next(), r.next(), r.next(), r.next()
	if r.invalid != nil {
		return r.invalid
	}
	p, err := h.source(name).Inquire(impo.Options, name, int32(typ.number()))
	if failed(err) {
		return err
	}
	impo.ReturnedCCSID, impo.ReturnedEncoding = utf8CCSID, mqi.MQENC_NATIVE
	value, _ := encodeValue(p.Value, utf8CCSID, mqi.MQENC_NATIVE)
	if impo.Options&mqi.MQIMPO_CONVERT_VALUE != 0 {
		if converted, ok := encodeValue(p.Value, r.charsets.resolve(impo.RequestedCCSID), impo.RequestedEncoding); ok {
			value, impo.ReturnedCCSID, impo.ReturnedEncoding = converted, r.charsets.resolve(impo.RequestedCCSID), impo.RequestedEncoding
		} else {
			err = warning(mqi.MQRC_PROP_VALUE_NOT_CONVERTED)
		}
	}
	pd.Support, pd.Context, pd.CopyOptions = p.PD.Support, p.PD.Context, p.PD.CopyOptions
	setText(impo.TypeString[:], p.TypeString)
	impo.ReturnedName.VSLength = int32(len(p.Name))
	nameOut.writeString(&impo.ReturnedName, p.Name)
	impoOut.write(impo.Bytes())
	pdOut.write(pd.Bytes())
	typ.writeInts(p.Value.Type)
	length.writeInts(int32(len(value)))
	if impo.Options&mqi.MQIMPO_QUERY_LENGTH != 0 {
		return err
	}
	switch valueOut.write(value); {
	case len(value) > valueOut.room:
		return failure(mqi.MQRC_PROPERTY_VALUE_TOO_BIG)
	case nameOut.room > 0 && int(impo.ReturnedName.VSLength) > nameOut.room:
		return failure(mqi.MQRC_PROPERTY_NAME_TOO_BIG)
	}
	return err
}

// delete serves MQDLTMP.
func (h *messageHandle) delete(r *request) error {
	var dmpo abi.MQDMPO
	r.structure(&dmpo)
	name := r.propertyName(dmpo.Options == mqi.MQDMPO_DEL_FIRST)
	if r.invalid != nil {
		return r.invalid
	}
	if _, ok := h.fields[name]; ok {
		delete(h.fields, name)
		return nil
	}
	err := h.props.Delete(dmpo.Options, name)
	if reason(err) == mqi.MQRC_PROPERTY_NOT_AVAILABLE {
		return warning(mqi.MQRC_PROPERTY_NOT_AVAILABLE)
	}
	return err
}

// toBuffer serves MQMHBUF.
func (h *messageHandle) toBuffer(r *request) error {
	mhbo, raw := abi.DefaultMQMHBO(), fullMD()
	r.structure(&mhbo)
	name, mdOut, buffer, length := r.propertyName(true), r.structure(&raw), r.next(), r.next()
	if mhbo.Options&^mqi.MQMHBO_DELETE_PROPERTIES != mqi.MQMHBO_PROPERTIES_IN_MQRFH2 {
		r.refuse(mqi.MQRC_OPTIONS_ERROR)
	}
	if !mdOut.present {
		r.refuse(mqi.MQRC_MD_ERROR)
	}
	if r.invalid != nil {
		return r.invalid
	}
	var chosen, others []mqi.Property
	for _, p := range h.props.All() {
		switch _, err := mqi.NewProps([]mqi.Property{p}).Inquire(mqi.MQIMPO_INQ_FIRST, name, 0); {
		case !failed(err):
			chosen = append(chosen, p)
		case reason(err) == mqi.MQRC_PROPERTY_NOT_AVAILABLE:
			others = append(others, p)
		default:
			return err
		}
	}
	md := decodeMD(&raw, r.charsets)
	header, err := mqi.JoinProps(&md, nil, chosen)
	switch length.writeInts(int32(len(header))); {
	case err != nil:
		return err
	case len(chosen) == 0:
		return failure(mqi.MQRC_PROPERTY_NOT_AVAILABLE)
	case len(header) > buffer.room:
		return failure(mqi.MQRC_PROPERTY_VALUE_TOO_BIG)
	}
	setFormat(&raw, &md)
	mdOut.write(raw.Bytes())
	buffer.write(header)
	if mhbo.Options&mqi.MQMHBO_DELETE_PROPERTIES != 0 {
		h.props = mqi.NewProps(others)
	}
	return nil
}

// fromBuffer serves MQBUFMH.
func (h *messageHandle) fromBuffer(r *request) error {
	bmho, raw := abi.DefaultMQBMHO(), fullMD()
	r.structure(&bmho)
	mdOut, buffer, length := r.structure(&raw), r.next(), r.next()
	switch {
	case bmho.Options&^mqi.MQBMHO_DELETE_PROPERTIES != 0:
		return failure(mqi.MQRC_OPTIONS_ERROR)
	case !mdOut.present:
		return failure(mqi.MQRC_MD_ERROR)
	}
	md := decodeMD(&raw, r.charsets)
	props, rest, err := mqi.SplitProps(&md, buffer.data, true)
	if err != nil {
		return err
	}
	if h.props = mqi.NewProps(props); bmho.Options == mqi.MQBMHO_NONE {
		length.writeInts(int32(len(buffer.data)))
		return nil
	}
	setFormat(&raw, &md)
	mdOut.write(raw.Bytes())
	buffer.write(rest)
	length.writeInts(int32(len(rest)))
	return nil
}
