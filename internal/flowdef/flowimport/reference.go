package flowimport

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Flow files are EMF documents. A reference names an element by its xmi:id or, as //FCMComposite_1/target or
// //@eClassifiers.0/@composition/@nodes.2, by its path from the root.

// references finds the elements of one document.
type references struct {
	root  *element
	byID  map[string]*element
	steps map[*element]map[string]*element // filled on first use
}

func newReferences(root *element) *references {
	r := &references{root, map[string]*element{}, map[*element]map[string]*element{}}
	r.addIDs(root)
	return r
}

func (r *references) addIDs(e *element) {
	if id := e.attrs["xmi:id"]; id != "" && r.byID[id] == nil {
		r.byID[id] = e
	}
	for _, c := range e.children {
		r.addIDs(c)
	}
}

// find returns nil unless the reference leads to an element with that tag.
func (r *references) find(reference, tag string) *element {
	reference = strings.TrimPrefix(reference, "#")
	e := r.byID[reference]
	if path, isPath := strings.CutPrefix(reference, "//"); isPath {
		e = r.root
		for step := range strings.SplitSeq(path, "/") {
			if e != nil {
				e = r.stepsFrom(e)[unescape(step)]
			}
		}
	} else if e == nil {
		e = r.byID[unescape(reference)]
	}
	if e == nil || e.name != tag {
		return nil
	}
	return e
}

// stepsFrom returns the children of an element by each way to name them: @tag, @tag.1, name and name.1. Counts start at 0.
func (r *references) stepsFrom(e *element) map[string]*element {
	if r.steps[e] == nil {
		steps, counts := map[string]*element{}, map[string]int{}
		for _, c := range e.children {
			for _, step := range []string{"@" + c.name, c.attrs["name"]} {
				if step != "" && counts[step] == 0 {
					steps[step] = c
				}
				if numbered := step + "." + strconv.Itoa(counts[step]); step != "" && steps[numbered] == nil {
					steps[numbered] = c
				}
				counts[step]++
			}
		}
		r.steps[e] = steps
	}
	return r.steps[e]
}

func unescape(text string) string {
	if unescaped, err := url.PathUnescape(text); err == nil {
		return unescaped
	}
	return text
}

// referencesOf returns the values of a feature that refers to elements. EMF writes it as an attribute, or as children with href.
func referencesOf(e *element, feature string) []string {
	var list []string
	for _, word := range strings.Fields(e.attrs[feature]) {
		if !strings.HasPrefix(word, "ecore:") && !strings.HasPrefix(word, "eflow:") { // the type of the next one
			list = append(list, word)
		}
	}
	for _, c := range e.named(feature) {
		list = append(list, c.attrs["href"])
	}
	return list
}

// promotion gives a property of a node the value of a property of its flow.
type promotion struct {
	Position
	source string // the name of the flow's property
	target string // a reference into the node's type, such as ComIbmMQOutput.msgnode#Property.queueName
}

func (flow *flowFile) parsePromotion(link *element) {
	nodes, targets := referencesOf(link, "overriddenNodes"), referencesOf(link, "overriddenAttribute")
	if len(nodes) == 0 {
		return // its nodes have been deleted
	}
	reference := strings.Join(referencesOf(link, "promotedAttribute"), " ")
	source := flow.propertyAt(reference)
	if source == "" {
		flow.problems.blockf(link.Position, unresolved, "the promoted property %.200q is not defined in this file", reference)
		return
	}
	if len(targets) == 0 {
		flow.problems.blockf(link.Position, unresolved, "promoted property %s names no property of its nodes", source)
	}
	for _, reference := range nodes {
		node := flow.references.find(reference, "nodes")
		if node == nil {
			flow.problems.blockf(link.Position, unresolved, "promoted property %s: node %.200q does not exist", source, reference)
			continue
		}
		for _, target := range targets {
			flow.promoted[node] = append(flow.promoted[node], promotion{link.Position, source, target})
		}
	}
}

// propertyAt returns the name of the flow's property that a reference leads to, or "".
func (flow *flowFile) propertyAt(reference string) string {
	if e := flow.references.find(reference, "eStructuralFeatures"); e != nil {
		return e.attrs["name"]
	}
	if name, isID := strings.CutPrefix(reference, "Property."); isID && flow.declared[name] { // the id that the toolkit would give it
		return name
	}
	return ""
}

// property returns the name of the node's property. subflow is nil for a built-in node, whose ids follow from the names.
func (p promotion) property(subflow *flowFile) (string, error) {
	_, fragment, _ := strings.Cut(p.target, "#")
	var name string
	switch steps := strings.Split(fragment, "/"); {
	case subflow != nil:
		name = subflow.propertyAt(fragment)
	case strings.HasPrefix(fragment, "Property."):
		name = strings.TrimPrefix(fragment, "Property.")
	case len(steps) == 4 && slices.Equal(steps[:2], []string{"", ""}) && !strings.HasPrefix(steps[3], "@"):
		name = unescape(steps[3])
	}
	if name == "" {
		return "", fmt.Errorf("promoted property %s refers to %.200q, which is not a property of the node", p.source, p.target)
	}
	return name, nil
}
