"""Checks an MQTT channel on loopback with Eclipse Paho. The arguments are the port, the protocol level, and tcp, ws or wss."""
import queue
import socket
import ssl
import sys

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

PORT, LEVEL, TRANSPORT = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
WAIT = 300  # seconds; it only ends a hang


class Client:
    def __init__(self, name, durable=False, will=None, acknowledges=True):
        self.events, self.messages = queue.Queue(), queue.Queue()
        options, session = {"clean_session": not durable}, {}
        if LEVEL == 5:
            properties = Properties(PacketTypes.CONNECT)
            properties.SessionExpiryInterval = 3600 if durable else 0
            options, session = {}, {"clean_start": not durable, "properties": properties}
        transport = "tcp" if TRANSPORT == "tcp" else "websockets"
        self.paho = paho = mqtt.Client(name, protocol=LEVEL, transport=transport, reconnect_on_failure=False, **options)
        if TRANSPORT == "wss":
            paho.tls_set(cert_reqs=ssl.CERT_NONE)  # the test certificates name no host
        paho.on_connect = lambda _c, _u, flags, *_: self.events.put(flags["session present"])
        paho.on_subscribe = paho.on_disconnect = lambda *_: self.events.put(None)
        paho.on_message = lambda _c, _u, m: self.messages.put(m)
        if not acknowledges:
            paho._send_puback = lambda _id: mqtt.MQTT_ERR_SUCCESS
        if will:
            paho.will_set(*will, qos=1, retain=True)
        paho.connect("127.0.0.1", PORT, **session)
        paho.loop_start()
        self.present = self.events.get(timeout=WAIT)

    def subscribe(self, topic):
        self.paho.subscribe(topic, 2)
        self.events.get(timeout=WAIT)
        return self

    def publish(self, topic, body, qos=1, retain=False):
        self.paho.publish(topic, body, qos, retain).wait_for_publish(WAIT)

    def expect(self, topic, body):
        m = self.messages.get(timeout=WAIT)
        assert (m.topic, m.payload.decode()) == (topic, body), (m.topic, m.payload, topic, body)
        return m

    def vanish(self):
        with socket.fromfd(self.paho.socket().fileno(), socket.AF_INET, socket.SOCK_STREAM) as below:
            below.shutdown(socket.SHUT_WR)
        self.events.get(timeout=WAIT)


publisher = Client("publisher")

reader = Client("reader").subscribe(" a b /+")
for qos in range(3):
    publisher.publish(" a b /c ", "blanks", qos)
    assert reader.expect(" a b /c ", "blanks").qos == qos

Client("empty", durable=True).vanish()
assert LEVEL == 3 or Client("empty", durable=True).present

silent = Client("silent", durable=True, acknowledges=False).subscribe("jobs")
for job in "123":
    publisher.publish("jobs", job)
ids = [silent.expect("jobs", job).mid for job in "123"]
silent.vanish()
resumed = Client("silent", durable=True)
assert [(m.mid, m.dup) for m in (resumed.expect("jobs", job) for job in "123")] == [(i, 1) for i in ids]

publisher.publish("state", "online", retain=True)
Client("device", will=("state", "offline")).vanish()
assert Client("late").subscribe("state").expect("state", "offline").retain
