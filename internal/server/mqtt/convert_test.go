package mqtt

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// FuzzProperties checks that whatever a client sends can be stored and read, and that the fast reader agrees with the XML parser.
func FuzzProperties(f *testing.F) {
	f.Add("sensor", "a/b", "", "", []byte(nil))
	f.Add("a<b&c", " </Top> ", "room", "<&\r\x01 ", []byte("\x00\x00\x00\x00"))
	f.Add("c", "t", "$x", "ID:1", mqi.EncodeProps([]mqi.Property{{Name: "mqps.Top", Value: mqi.PropString("other"), PD: mqi.DefaultPD()}}))
	f.Fuzz(func(t *testing.T, clientID, topic, name, value string, arbitrary []byte) {
		md, reader := mqi.DefaultMD(), copyReader{clientID: clientID, version: packet.V5}
		if info, _ := reader.read(&md, arbitrary, nil); !info.properties.Carried() {
			t.Fatalf("a subscriber would get the properties %x", info.properties)
		}
		if !packet.ValidText(clientID) || !packet.ValidTopic(topic) || !packet.ValidText(name) || !packet.ValidText(value) {
			return
		}
		m := packet.Message{QoS: 1}
		if name != "" {
			m.Properties = packet.Properties(nil).WithUser(name, value).With(packet.CorrelationData, value).With(packet.ResponseTopic, topic)
		}
		stored := append(encodeProperties(&m, clientID), mqi.EncodeProps([]mqi.Property{
			{Name: "mqps.Top", Value: mqi.PropString(topic), PD: mqi.DefaultPD()}})...)
		list, err := mqi.DecodeProps(stored)
		if err != nil {
			t.Fatalf("%q cannot be read: %v", stored, err)
		}
		info, _ := reader.read(&md, stored, nil)
		if !reflect.DeepEqual(info, reader.interpret(list)) || info.topic != topic || !info.own || !bytes.Equal(info.properties, m.Properties) {
			t.Fatalf("%q gives %+v", stored, info)
		}
		if correlationData(correlationText(value)) != value || topicOfURI(topicScheme+uriEscapes.Replace(topic)) != topic {
			t.Fatalf("%q or %q does not return from JMS", value, topic)
		}
	})
}

func TestAPlainMessageNeedsNoParser(t *testing.T) {
	if qos, id, ok := plainPublisher(encodeProperties(&packet.Message{QoS: 2}, "sensor1")); !ok || qos != 2 || string(id) != "sensor1" {
		t.Errorf("got %d, %q, %v", qos, id, ok)
	}
}
