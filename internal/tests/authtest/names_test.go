package authtest

import "testing"

// person returns the LDIF of a user with further attributes.
func person(cn, attributes string) string {
	return "dn: cn=" + cn + inPeople + "\nobjectClass: inetOrgPerson\nsn: test\nuserPassword: " + Password + "\n" + attributes + "\n\n"
}

func TestEntryOfAnotherClassDoesNotBorrowAGroupName(t *testing.T) {
	const list = "cn=sales,ou=abroad" + inGroups
	r, _ := directoryRig(t, "", person("reader", "uid: reader\nseeAlso: "+list)+"dn: "+list+"\nobjectClass: organizationalRole\n")
	r.alterDirectory("AUTHORMD(SEARCHUSR) FINDGRP(seeAlso)")
	r.admits(as("buyer"))
	r.denies(as("reader"), "lacks CONNECT")
	r.grant("GROUP('" + list + "')")
	r.admits(as("reader"))
}

func TestSecondUserNameDoesNotLeadToTheFirst(t *testing.T) {
	r, _ := directoryRig(t, "", person("double", "uid: outsider\nuid: second"))
	r.grant("PRINCIPAL('outsider')")
	r.post(401, r.browser(r.ca.Issue("second", nil)), "", ordersPath, "hi")
	r.WaitLog("second", "has 2 values")
	r.MQSC("ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('second')")
	r.alterDirectory("CHCKCLNT(OPTIONAL)")
	r.denies(anonymous(r), "has 2 values")
}
