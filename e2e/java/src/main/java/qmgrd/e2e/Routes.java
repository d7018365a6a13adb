package qmgrd.e2e;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.Enumeration;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import javax.jms.Connection;
import javax.jms.DeliveryMode;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.Session;
import javax.jms.TextMessage;

/**
 * The JMS sender and receiver of the Go test internal/tests/testnet/routes. Each line of input is a request in the form of a URL's query:
 * one with a text sends it, and one without receives. The answer is a line of the same form.
 */
public final class Routes {
    private static final Map<String, Function<String, Object>> TYPES = Map.of("string", s -> s, "boolean", Boolean::valueOf,
            "byte", Byte::valueOf, "short", Short::valueOf, "integer", Integer::valueOf, "long", Long::valueOf, "float", Float::valueOf,
            "double", Double::valueOf);

    /** The MQMD fields that JMS shows as properties. */
    private static final Map<String, String> FIELDS = Map.of("JMSXUserID", "UserIdentifier", "JMSXAppID", "PutApplName",
            "JMS_IBM_PutApplType", "PutApplType", "JMS_IBM_PutDate", "PutTime", "JMS_IBM_PutTime", "PutTime",
            "JMSXDeliveryCount", "BackoutCount");

    private static final Map<Integer, Connection> CONNECTIONS = new TreeMap<>();

    private Routes() { }

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line; (line = in.readLine()) != null;) {
            Map<String, String> request = new TreeMap<>();
            for (String pair : line.split("&")) {
                String[] parts = pair.split("=", 2);
                request.put(URLDecoder.decode(parts[0], UTF_8), URLDecoder.decode(parts[1], UTF_8));
            }
            System.out.println(serve(request).entrySet().stream()
                    .map(e -> URLEncoder.encode(e.getKey(), UTF_8) + "=" + URLEncoder.encode(e.getValue(), UTF_8))
                    .collect(Collectors.joining("&")));
        }
        System.exit(0); // with the connections open: their queue managers may have ended
    }

    private static Map<String, String> serve(Map<String, String> request) {
        Target target = new Target(new String[] {"127.0.0.1", request.get("port"), request.get("channel"), "", request.get("queue")});
        try (Session s = session(target)) {
            Queue q = s.createQueue("queue:///" + target.queue);
            return request.containsKey("text") ? send(s, q, request) : receive(s, q, request.get("reply"));
        } catch (JMSException e) {
            return Map.of("error", e + ": " + e.getCause());
        }
    }

    /** Keeps a connection to each queue manager until that has stopped. */
    private static Session session(Target target) throws JMSException {
        Connection c = CONNECTIONS.get(target.port);
        if (c != null) {
            try {
                return c.createSession(false, Session.AUTO_ACKNOWLEDGE);
            } catch (JMSException broken) {
                CONNECTIONS.remove(target.port);
            }
        }
        c = target.factory().createConnection();
        c.start();
        CONNECTIONS.put(target.port, c);
        return c.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    private static Map<String, String> send(Session s, Queue q, Map<String, String> request) throws JMSException {
        Message m = s.createTextMessage(request.get("text"));
        m.setJMSReplyTo(s.createQueue("queue:///" + request.get("replyTo")));
        m.setJMSCorrelationID(request.get("correlation"));
        m.setJMSType("order");
        for (Map.Entry<String, String> e : request.entrySet()) {
            String[] typeAndName = e.getKey().split("\\.");
            if (typeAndName.length == 2) {
                m.setObjectProperty(typeAndName[1], TYPES.get(typeAndName[0]).apply(e.getValue()));
            }
        }
        MessageProducer p = s.createProducer(q);
        p.setDeliveryDelay(Long.parseLong(request.get("delay")));
        p.send(m, Boolean.parseBoolean(request.get("persistent")) ? DeliveryMode.PERSISTENT : DeliveryMode.NON_PERSISTENT,
                Integer.parseInt(request.get("priority")), Long.parseLong(request.get("ttl")));
        return Map.of();
    }

    private static Map<String, String> receive(Session s, Queue q, String reply) throws JMSException {
        Message m = s.createConsumer(q).receive(60_000);
        if (m == null) {
            return Map.of("error", "no message");
        }
        Map<String, String> view = new TreeMap<>();
        view.put("Body", m instanceof TextMessage ? ((TextMessage) m).getText() : new String(m.getBody(byte[].class), ISO_8859_1));
        view.put("MsgId", m.getJMSMessageID());
        view.put("CorrelId", String.valueOf(m.getJMSCorrelationID()));
        view.put("Persistence", String.valueOf(m.getJMSDeliveryMode()));
        view.put("Priority", String.valueOf(m.getJMSPriority()));
        view.put("JMSType", String.valueOf(m.getJMSType()));
        for (Enumeration<?> names = m.getPropertyNames(); names.hasMoreElements();) {
            String name = (String) names.nextElement();
            if (name.equals("JMS_IBM_MsgToken")) { // it names the message's place on its queue
                continue;
            }
            Object value = m.getObjectProperty(name);
            String text = value instanceof byte[] ? new String((byte[]) value, ISO_8859_1) : String.valueOf(value);
            view.merge(FIELDS.getOrDefault(name, name), (value == null ? "" : value.getClass().getSimpleName()) + " " + text,
                    (a, b) -> a.compareTo(b) < 0 ? a + b : b + a);
        }
        if (reply != null) {
            s.createProducer(m.getJMSReplyTo()).send(s.createTextMessage(reply));
        }
        return view;
    }
}
