package executor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// insertValue returns the value of +WORD+.
func (x *Request) insertValue(word string) (string, bool) {
	switch word = strings.ToUpper(word); word {
	case "QMNAME", "MQ_Q_MGR_DATA_NAME":
		return x.m.Name(), true
	case "MQ_USER_ID":
		return x.m.User(), true
	}
	v, ok := x.registry.Inserts[word]
	return v, ok
}

// WithInserts replaces the inserts of a name that have a value.
func (e Executor) WithInserts(name string) string {
	return attr.ReplaceInserts(name, (&Request{m: e.m, registry: e.registry}).insertValue)
}

// expandInserts replaces the inserts in the command's names and addresses. Those in a service's texts stay until its
// program starts.
func (x *Request) expandInserts() *attr.Reply {
	if !hasInserts(x.c) {
		return nil
	}
	c := *x.c // a copy, because the command belongs to the caller
	c.Params = append([]attr.Param(nil), x.c.Params...)
	what := c.Object + "(" + c.Name + ")"
	var r *attr.Reply
	if c.Name, r = x.expand(nameAttr(&c), what, c.Name); r != nil {
		return r
	}
	if name, ok := x.clusterSenderName(); ok {
		c.Name = name
	}
	// A plus sign is an ordinary character in a subscription's name and topic string, so unknown words stay.
	subscription := c.Object == "SUB" || c.Object == "SBSTATUS"
	if subscription {
		c.Name = attr.ReplaceInserts(c.Name, x.insertValue)
	}
	for i := range c.Params {
		p := &c.Params[i]
		if subscription && (p.Key == "TOPICSTR" || p.Key == "LIKE") {
			p.Val = attr.ReplaceInserts(p.Val, x.insertValue)
		}
		if p.Attr == nil || !p.HasValue || !p.Attr.TakesInserts() {
			continue
		}
		if p.Val, r = x.expand(p.Attr, p.Key+"("+p.Val+")", p.Val); r != nil {
			return r
		}
	}
	if f := c.Where; f != nil && f.Attr != nil && f.Attr.TakesInserts() {
		w := *f
		if w.Val, r = x.expand(nil, "WHERE("+f.Key+")", f.Val); r != nil {
			return r
		}
		c.Where = &w
	}
	x.c = &c
	return nil
}

// clusterSenderName returns the name of the cluster-sender that the command is about, if any. It keeps +QMNAME+, which
// there stands for the full repository.
func (x *Request) clusterSenderName() (string, bool) {
	if x.c.Object != "CHANNEL" {
		return "", false
	}
	name := attr.ReplaceInserts(x.c.Name, func(word string) (string, bool) {
		if strings.EqualFold(word, "QMNAME") {
			return "+QMNAME+", true
		}
		return x.insertValue(word)
	})
	if x.c.Kind != "CHANNEL" {
		return name, x.c.Kind == "CHANNEL(CLUSSDR)"
	}
	o, _ := x.await(objdef.ClassChannel, name) // if the context has ended, the command reports that
	return name, o != nil
}

// hasInserts reports whether a command may contain an insert.
func hasInserts(c *attr.Command) bool {
	if strings.IndexByte(c.Name, '+') >= 0 {
		return true
	}
	for i := range c.Params {
		if strings.IndexByte(c.Params[i].Val, '+') >= 0 {
			return true
		}
	}
	return c.Where != nil && strings.IndexByte(c.Where.Val, '+') >= 0
}

// nameAttr returns the attribute of the command's object name. It returns nil for a topic string, in which + is a wildcard.
func nameAttr(c *attr.Command) *attr.Attr {
	s, ok := attr.SchemaOf(c.Kind)
	if !ok {
		return nil
	}
	a := s.NameAttr()
	if a == nil || a.Type != attr.TName {
		return nil
	}
	return a
}

// expand replaces the inserts in one value, and checks the result.
func (x *Request) expand(a *attr.Attr, what, v string) (string, *attr.Reply) {
	if a == nil || strings.IndexByte(v, '+') < 0 {
		return v, nil
	}
	for _, word := range attr.Inserts(v) {
		if _, ok := x.insertValue(word); !ok {
			return v, command.Failed(mqi.MQRCCF_OBJECT_NAME_ERROR, command.MsgNoInsert, "+"+word+"+", what, insertHint(word))
		}
	}
	v = attr.ReplaceInserts(v, x.insertValue)
	check := v
	if a.Positional { // a generic name
		check = strings.TrimSuffix(v, "*")
	}
	if _, err := attr.CheckShown(a, check); err != nil {
		return v, command.Conflict(mqi.MQRCCF_OBJECT_NAME_ERROR, what, err.Error())
	}
	return v, nil
}

// insertHint says what to do about an insert without a value.
func insertHint(word string) string {
	switch strings.ToUpper(word) {
	case "AUTOCL":
		return "specify the cluster name, or set it in qm.ini (AutoCluster: ClusterName)"
	case "CONNAME":
		return "specify the connection name, as 'host(port)', or set it in qm.ini (Variables: CONNAME=host(port))"
	}
	return "specify the value itself, give it with --var " + word + "=value, or set it in qm.ini (Variables: " + word + "=value)"
}
