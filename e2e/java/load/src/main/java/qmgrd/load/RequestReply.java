package qmgrd.load;

import com.ibm.mq.jms.MQConnectionFactory;
import com.ibm.msg.client.wmq.WMQConstants;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.atomic.LongAdder;
import javax.jms.BytesMessage;
import javax.jms.Connection;
import javax.jms.ConnectionFactory;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Session;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;

/**
 * Persistent request/reply under syncpoint. Each requester selects its replies from one queue by its own correlation id.
 * Arguments: qmgrd or artemis, port, whether to use TLS, number of requesters, number of responders, message size, and
 * whether the correlation ids are UUIDs. IBM's client sends a selector for those, and matches the others by CorrelId.
 * For each duration in nanoseconds on standard input it prints round trips per second, messages sent and messages received.
 */
public final class RequestReply {
    private static final String CIPHER = "TLS_AES_128_GCM_SHA256";
    private static final long REPLY_WAIT_MILLIS = 60_000;
    private static final LongAdder SENT = new LongAdder();
    private static final LongAdder RECEIVED = new LongAdder();
    private static final LongAdder ROUND_TRIPS = new LongAdder();

    private final Session session;
    private final MessageProducer producer;
    private final MessageConsumer consumer;
    private final String correlationId;
    private final byte[] body;

    /** Connects a requester, or a responder if correlationId is null. */
    private RequestReply(ConnectionFactory factory, String correlationId, int size) throws JMSException {
        boolean responder = correlationId == null;
        Connection connection = factory.createConnection();
        session = connection.createSession(true, Session.SESSION_TRANSACTED);
        producer = session.createProducer(session.createQueue(responder ? "REP" : "REQ"));
        consumer = session.createConsumer(session.createQueue(responder ? "REQ" : "REP"),
                responder ? null : "JMSCorrelationID='" + correlationId + "'");
        this.correlationId = correlationId;
        body = new byte[size];
        connection.start();
    }

    private void sendAndCommit(String id) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(body);
        message.setJMSCorrelationID(id);
        producer.send(message);
        SENT.increment();
        session.commit();
    }

    private String receive(long waitMillis) throws JMSException {
        Message message = consumer.receive(waitMillis);
        if (!(message instanceof BytesMessage bytes) || bytes.readBytes(body) != body.length) {
            throw new JMSException("missing or truncated message");
        }
        RECEIVED.increment();
        return message.getJMSCorrelationID();
    }

    private void respond() throws JMSException {
        while (true) {
            sendAndCommit(receive(0));
        }
    }

    private void requestUntil(long deadline) throws JMSException {
        do {
            sendAndCommit(correlationId);
            if (!correlationId.equals(receive(REPLY_WAIT_MILLIS))) {
                throw new JMSException("received another requester's reply");
            }
            session.commit();
            ROUND_TRIPS.increment();
        } while (System.nanoTime() - deadline < 0);
    }

    private interface Work {
        void run() throws JMSException;
    }

    private static Thread start(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (JMSException e) {
                throw new IllegalStateException(e);
            }
        });
        thread.start();
        return thread;
    }

    private static String measure(List<RequestReply> requesters, long nanos) throws InterruptedException {
        long begin = System.nanoTime();
        for (Thread thread : requesters.stream().map(r -> start(() -> r.requestUntil(begin + nanos))).toList()) {
            thread.join();
        }
        double rate = ROUND_TRIPS.sumThenReset() * 1e9 / (System.nanoTime() - begin);
        return rate + " " + SENT.sumThenReset() + " " + RECEIVED.sumThenReset();
    }

    static ConnectionFactory factory(String broker, int port, boolean tls) throws JMSException {
        if (broker.equals("artemis")) {
            return new ActiveMQConnectionFactory("tcp://127.0.0.1:" + port
                    + (tls ? "?sslEnabled=true&useDefaultSslContext=true&enabledCipherSuites=" + CIPHER : ""));
        }
        MQConnectionFactory factory = new MQConnectionFactory();
        factory.setHostName("127.0.0.1");
        factory.setPort(port);
        factory.setChannel("BENCH.SVRCONN");
        factory.setTransportType(WMQConstants.WMQ_CM_CLIENT);
        if (tls) {
            System.setProperty("com.ibm.mq.cfg.useIBMCipherMappings", "false");
            factory.setSSLCipherSuite(CIPHER);
        }
        return factory;
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        PrintStream results = System.out;
        System.setOut(System.err);
        ConnectionFactory factory = factory(args[0], Integer.parseInt(args[1]), Boolean.parseBoolean(args[2]));
        int size = Integer.parseInt(args[5]);
        boolean uuids = Boolean.parseBoolean(args[6]);
        for (int i = Integer.parseInt(args[4]); i > 0; i--) {
            start(new RequestReply(factory, null, size)::respond);
        }
        List<RequestReply> requesters = new ArrayList<>();
        for (int i = Integer.parseInt(args[3]); i > 0; i--) {
            requesters.add(new RequestReply(factory, uuids ? UUID.randomUUID().toString() : String.format("ID:%048x", i), size));
        }
        for (Scanner in = new Scanner(System.in); in.hasNextLong(); results.flush()) {
            results.println(measure(requesters, in.nextLong()));
        }
        System.exit(0);
    }
}
