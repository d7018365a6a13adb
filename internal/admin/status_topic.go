package admin

import (
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// topicValues computes each attribute of DISPLAY TPSTATUS TYPE(TOPIC).
var topicValues = func() map[string]func(*pubsub.Row) string {
	values := map[string]func(*pubsub.Row) string{
		"TOPICSTR": func(r *pubsub.Row) string { return r.Topic },
		"ADMIN":    func(r *pubsub.Row) string { return r.Admin },
		"PUBCOUNT": func(r *pubsub.Row) string { return strconv.Itoa(r.PubCount) },
		"SUBCOUNT": func(r *pubsub.Row) string { return strconv.Itoa(r.SubCount) },
		"RETAINED": func(r *pubsub.Row) string { return objdef.YesNo(r.Retained) },
	}
	for i := range pubsub.NumAttrs {
		if i != pubsub.WILDCARD && i != pubsub.PROXYSUB {
			values[i.String()] = func(r *pubsub.Row) string { return r.Attrs[i] }
		}
	}
	return values
}()

// topicFilter returns a function that applies WHERE to a topic without building its row, or nil if there is no WHERE.
func topicFilter(where *attr.Filter) func(*pubsub.Row) bool {
	if where == nil {
		return nil
	}
	schema, _ := attr.SchemaOf("TPSTATUS TYPE(TOPIC)")
	a, known := schema.Lookup(where.Key)
	value := topicValues[where.Key]
	return func(r *pubsub.Row) bool { return known && value != nil && command.FilterMatches(where, a, value(r)) }
}
