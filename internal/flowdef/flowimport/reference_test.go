package flowimport

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// classXML is flowXML with properties and links where the toolkit puts them.
func classXML(features string, parts ...string) string {
	return strings.Replace(flowXML(parts...), "<eClassifiers>", `<eClassifiers name="FCMComposite_1">`+features, 1)
}

func feature(id, name, value string) string {
	if id != "" {
		id = ` xmi:id="` + id + `"`
	}
	return fmt.Sprintf(`<eStructuralFeatures%s name="%s" defaultValueLiteral="%s"/>`, id, name, value)
}

func link(promoted, nodes string, targets ...string) string {
	text := fmt.Sprintf(`<attributeLinks promotedAttribute="%s" overriddenNodes="%s">`, promoted, nodes)
	for _, target := range targets {
		text += `<overriddenAttribute href="` + target + `"/>`
	}
	return text + "</attributeLinks>"
}

// wrapping is a subflow around one node, whose ID is n.
func wrapping(inner, features string, links ...string) string {
	return classXML(features, node(subflowEnd, "InTerminal.in", ""), inner, wire("InTerminal.in", "n"), strings.Join(links, ""))
}

func using(kind, attrs string) string { return flowXML(input, node(kind, "s", attrs), wire("in", "s")) }

const queueProperty = "ComIbmMQOutput.msgnode#Property.queueName"

var unsetOutput = node("MQOutput", "n", `queueName="UNSET"`)

func TestPromotedPropertiesResolveByIDAndByPath(t *testing.T) {
	for _, links := range []string{
		link("Property.t_1", "n", queueProperty),
		link("//FCMComposite_1/target", "n", queueProperty),
		link("#//@eClassifiers.0/@eStructuralFeatures.1", "//FCMComposite_1/@composition/@nodes.1", queueProperty),
		link("//FCMComposite_1/t%61rget", "n", "ComIbmMQOutput.msgnode#//FCMComposite_1/queueName"),
		link("Property.t_1", "n", "ComIbmMQOutput.msgnode#Property.replyToQ", queueProperty),
		`<attributeLinks promotedAttribute="Property.t_1" overriddenNodes="n" overriddenAttribute="ecore:EAttribute ` +
			queueProperty + `"/>`,
	} {
		features := feature("", "other", "OTHER") + feature("Property.t_1", "target", "UNSET") + feature("", "last", "LAST")
		inFolder(t, tree{"F.msgflow": using("Leg.subflow", `target="ORDERS"`), "Leg.subflow": wrapping(unsetOutput, features, links)})
		wantAll(t, importScript(t, "."), "QNAME('ORDERS')")
	}
}

func TestPropertiesThatArePromotedTwiceKeepTheirOwnValues(t *testing.T) {
	const control = "ComIbmAggregateControl.msgnode#Property."
	inFolder(t, tree{
		"F.msgflow": using("Outer.subflow", `a="ORDER" b="600"`),
		"Outer.subflow": wrapping(node("Leg.subflow", "n", ""), feature("", "a", "A")+feature("", "b", "1"),
			link("//FCMComposite_1/a", "n", "Leg.subflow#//FCMComposite_1/name"),
			link("//FCMComposite_1/b", "n", "Leg.subflow#Property.old")),
		"Leg.subflow": wrapping(node("AggregateControl", "n", ""), feature("", "name", "N")+feature("Property.old", "wait", "2"),
			link("//FCMComposite_1/name", "n", control+"aggregateName"), link("Property.old", "n", control+"timeoutInterval")),
	})
	wantAll(t, importScript(t, "."), "AGGRNAME('ORDER')", "TIMEOUT(600)")
}

func TestWhatCannotBeResolvedIsReported(t *testing.T) {
	leg := func(links string) tree {
		return tree{"F.msgflow": using("Leg.subflow", ""), "Leg.subflow": wrapping(unsetOutput, feature("", "q", "Q"), links)}
	}
	with := func(files tree, more ...string) tree {
		for i := 0; i < len(more); i += 2 {
			files[more[i]] = more[i+1]
		}
		return files
	}
	override := func(uri, value string) tree {
		return with(leg(""), "broker.xml", `<b><ConfigurableProperty uri="`+uri+`" override="`+value+`"/></b>`)
	}
	policy := func(seconds string) string {
		return `<policy policyType="Aggregation" policyName="P"><timeoutSeconds>` + seconds + "</timeoutSeconds></policy>"
	}
	for want, files := range map[string]tree{
		`property "//FCMComposite_1/gone" is not defined`: leg(link("//FCMComposite_1/gone", "n", queueProperty)),
		`property "" is not defined`:                      leg(link("", "n", queueProperty)),
		`node "gone" does not exist`:                      leg(link("//FCMComposite_1/q", "gone", queueProperty)),
		"names no property of its nodes":                  leg(link("//FCMComposite_1/q", "n")),
		`refers to "x.msgnode#queueName"`:                 leg(link("//FCMComposite_1/q", "n", "x.msgnode#queueName")),
		`refers to "Leg.subflow#Property.gone"`: with(leg(""), "F.msgflow", classXML(feature("p", "p", "P"),
			input, node("Leg.subflow", "s", ""), link("p", "s", "Leg.subflow#Property.gone"))),
		`source node "" does not exist`:             {"F.msgflow": flowXML(input, node("Passthru", "", ""), wire("", "in"))},
		"Leg.subflow has no terminal InTerminal.in": with(leg(""), "Leg.subflow", flowXML()),
		"may be a/Leg.subflow or b/Leg.subflow": {"F.msgflow": using("Leg.subflow", ""),
			"a/Leg.subflow": wrapping(unsetOutput, ""), "b/Leg.subflow": subflow("MQOutput", "queueName")},
		"policy P may be that of": {"F.msgflow": using("AggregateControl", `aggregateName="P"`),
			"a/P.policyxml": policy("1"), "b/P.policyxml": policy("2")},
		`resetMessageDomain="ture"`:                      {"F.msgflow": using("ResetContentDescriptor", `resetMessageDomain="ture"`)},
		`startMode="Manuel"`:                             override("F#startMode", "Manuel"),
		`warning: the overrides of "F#gone" are ignored`: override("F#gone.queueName", "Q"),
		`warning: node "s": property r is ignored`:       with(leg(""), "F.msgflow", using("Leg.subflow", `r="R"`)),
		`warning: node "in": property table is ignored`:  {"F.msgflow": flowXML(strings.Replace(input, "</nodes>", "<table/></nodes>", 1))},
		`refers to project "Lib", which was not found`:   with(leg(""), "application.descriptor", "<d><libraryName>Lib</libraryName></d>"),
	} {
		inFolder(t, files)
		r, err := Import(".")
		must(t, err)
		wantAll(t, r.Problems, want)
		if isWarning := strings.HasPrefix(want, "warning") || strings.Contains(want, "project"); isWarning != (len(r.LeftOut) == 0) {
			t.Errorf("%s: %d flows were left out", want, len(r.LeftOut))
		}
	}
}

func TestEqualCopiesAreNotAmbiguous(t *testing.T) {
	const schema = `<schema xmlns="http://www.w3.org/2001/XMLSchema" targetNamespace="urn:o"><element name="order" type="string"/></schema>`
	const timeout, prefix = "<timeoutSeconds>7</timeoutSeconds>", "<queuePrefix>X</queuePrefix>"
	policy := func(text string) string {
		return `<policy policyType="Aggregation" policyName="P">` + text + "</policy>"
	}
	mapText := mapXML(xmlOutput, transformXML("move", "order", "order"))
	inFolder(t, tree{
		"F.msgflow": flowXML(input, node("MSLMapping", "m", `mappingExpression="msl://{default}#M"`), wire("in", "m")),
		"a/M.map":   mapText, "b/M.map": mapText, "c/order.xsd": schema, "d/order.xsd": schema,
		"G.msgflow":     using("AggregateControl", `aggregateName="P"`),
		"a/P.policyxml": policy(timeout + prefix), "b/P.policyxml": policy(prefix + timeout + "<timeoutThreads/>"),
	})
	r, err := Import(".")
	must(t, err)
	if len(r.Imported) != 2 || strings.Contains(fmt.Sprint(r.Problems), "may be") {
		t.Errorf("%d flows were imported: %v", len(r.Imported), r.Problems)
	}
}

func TestTheSummaryRanksWhatBlocksFlows(t *testing.T) {
	soap, java := node("SOAPInput", "soap", ""), node("JavaCompute", "java", "")
	fanIn := flowXML(node("AggregateReply", "r", `aggregateName="A"`))
	inFolder(t, tree{"A.msgflow": fanIn, "B.msgflow": fanIn, "C.msgflow": flowXML(input, java), "D.msgflow": flowXML(soap, java),
		"E.msgflow": flowXML(soap, java, node("JavaCompute", "more", "")),
		"F.msgflow": flowXML(input, compute), "m.esql": module("PASSTHRU('x');")})
	r, err := Import(".")
	must(t, err)
	want := []string{
		"Flows that can run: 1 of 6.",
		"Blocked  By this alone  Cause",
		"      3              1  JavaCompute nodes",
		"      2              0  SOAPInput nodes",
		"      1              1  ESQL with PASSTHRU",
		"      1              1  " + takenName,
	}
	if got := r.Summary(); !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	wantAll(t, r.Problems, "flow B cannot start while flow A runs, because both have AGGRNAME(A)")
}
