package auth

import (
	"net/netip"
	"testing"
)

func TestBlockOutranksAnotherSpellingOfItsAddress(t *testing.T) {
	for _, c := range []struct{ admitted, blocked, caller, want string }{
		{"0:0:0:0:0:0:0:1", "::1", "::1", "NOACCESS"},
		{"2001:0DB8:*", "2001:db8:*", "2001:db8::5", "NOACCESS"},
		{"192.0.2.6", "::ffff:c000:206", "192.0.2.6", "NOACCESS"},
		{"192.*.*.6", "192.*.6", "192.0.2.6", "NOACCESS"},
		{"Host.example.", "host.example", "192.0.2.6", "NOACCESS"},
		{"192.0.2.6", "192.0.2.*", "192.0.2.6", "CHANNEL"},
		{"192.0.2.100", "192.0.2.10", "192.0.2.100", "CHANNEL"},
	} {
		rules := []Rule{
			{Channel: "C", Type: "ADDRESSMAP", Address: c.admitted, Source: "CHANNEL"},
			{Channel: "C", Type: "ADDRESSMAP", Address: c.blocked, Source: "NOACCESS"},
		}
		got, _ := Mapping(rules, &Query{Channel: "C", Addr: netip.MustParseAddr(c.caller), Hosts: []string{"host.example"}})
		if got == nil || got.Source != c.want {
			t.Errorf("%+v: the record is %+v", c, got)
		}
	}
}
