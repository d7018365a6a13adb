package console

import "github.com/qmgrd/qmgrd/internal/mqsc/attr"

// Attribute describes one field of the form for an object.
type Attribute struct {
	Name     string   `json:"name"`
	Negation string   `json:"negation,omitempty"` // of a flag, such as NOSHARE
	Type     string   `json:"type"`               // text, list, plain, choice or flag
	Words    []string `json:"words,omitempty"`
	Default  string   `json:"default"`
	Define   bool     `json:"define"`
	Alter    bool     `json:"alter"`
	Hidden   bool     `json:"hidden"`
	Meaning  string   `json:"meaning"`
}

// Values of type text and list are quoted in MQSC. The others are not.
var fieldTypes = map[attr.Type]string{attr.TName: "text", attr.TString: "text", attr.TListName: "list", attr.TListString: "list",
	attr.TInt: "plain", attr.TIntOrEnum: "plain", attr.THex: "plain", attr.TPair: "plain", attr.TListEnum: "plain",
	attr.TEnum: "choice", attr.TFlag: "flag"}

// Attributes returns the attributes of a kind of object that can be set and have an effect.
func Attributes(kind string) (all []Attribute, found bool) {
	schema, found := attr.SchemaOf(attr.Kind(kind))
	for i := 0; found && i < len(schema.Attrs); i++ {
		a := &schema.Attrs[i]
		meaning, _ := attr.Meaning(schema.Kind, a)
		settable := a.Define == attr.Yes || a.Alter == attr.Yes || a.Define == attr.Option && a.Type == attr.TListEnum // such as AUTHADD
		if a.Positional || !settable || meaning == "" || meaning == attr.StoredOnly {
			continue
		}
		field := Attribute{Name: a.Name, Negation: a.Neg, Type: fieldTypes[a.Type], Default: a.Default,
			Define: a.Define == attr.Yes, Alter: a.Alter == attr.Yes, Hidden: a.Hidden, Meaning: meaning}
		for _, e := range a.Enum {
			if !e.ShowOnly {
				field.Words = append(field.Words, e.Word)
			}
		}
		all = append(all, field)
	}
	return all, found
}
