package qmgrd.load;

import com.ibm.mq.constants.CMQC;
import com.ibm.mq.jms.MQDestination;
import com.ibm.msg.client.wmq.WMQConstants;
import java.io.PrintStream;
import java.util.Scanner;
import javax.jms.BytesMessage;
import javax.jms.Connection;
import javax.jms.DeliveryMode;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Session;

/**
 * One session of IBM's client sends persistent JMS messages to the queue IN, and receives them.
 * Arguments: port, whether the destination has PERSISTENCE(HIGH), and message size.
 * For each number of messages and size of a transaction on standard input it prints how many it received. Size 0 means no transaction.
 */
public final class HighPersistence {
    private static final long WAIT_MILLIS = 60_000;

    private final Connection connection;
    private final boolean high;
    private final byte[] body;

    private HighPersistence(Connection connection, boolean high, int size) {
        this.connection = connection;
        this.high = high;
        body = new byte[size];
    }

    private MQDestination queue(Session session) throws JMSException {
        MQDestination queue = (MQDestination) session.createQueue("IN");
        if (high) {
            queue.setPersistence(WMQConstants.WMQ_PER_NPHIGH);
        }
        return queue;
    }

    private void send(Session session, MessageProducer producer) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(body);
        producer.send(message, DeliveryMode.PERSISTENT, Message.DEFAULT_PRIORITY, Message.DEFAULT_TIME_TO_LIVE);
    }

    private Message receive(MessageConsumer consumer) throws JMSException {
        Message message = consumer.receive(WAIT_MILLIS);
        if (!(message instanceof BytesMessage bytes) || bytes.readBytes(body) != body.length) {
            throw new JMSException("missing or truncated message");
        }
        return message;
    }

    /** Fails unless the MQ message has the persistence that is to be measured. */
    private void checkPersistence() throws JMSException {
        try (Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE)) {
            send(session, session.createProducer(queue(session)));
            MQDestination plain = (MQDestination) session.createQueue("IN");
            plain.setMQMDReadEnabled(true);
            int persistence = receive(session.createConsumer(plain)).getIntProperty(WMQConstants.JMS_IBM_MQMD_PERSISTENCE);
            if (persistence != (high ? CMQC.MQPER_NOT_PERSISTENT : CMQC.MQPER_PERSISTENT)) {
                throw new JMSException("the MQ message has Persistence " + persistence);
            }
        }
    }

    private int transfer(int messages, int unit) throws JMSException {
        boolean transacted = unit > 0;
        int received = 0;
        try (Session session = connection.createSession(transacted, Session.AUTO_ACKNOWLEDGE)) {
            MessageProducer producer = session.createProducer(queue(session));
            MessageConsumer consumer = session.createConsumer(queue(session));
            while (received < messages) {
                int batch = Math.min(Math.max(unit, 1), messages - received);
                for (int i = 0; i < batch; i++) {
                    send(session, producer);
                }
                if (transacted) {
                    session.commit();
                }
                for (int i = 0; i < batch; i++) {
                    receive(consumer);
                    received++;
                }
                if (transacted) {
                    session.commit();
                }
            }
        }
        return received;
    }

    public static void main(String[] args) throws JMSException {
        PrintStream results = System.out;
        System.setOut(System.err);
        try (Connection connection = RequestReply.factory("qmgrd", Integer.parseInt(args[0]), false).createConnection()) {
            connection.start();
            HighPersistence client = new HighPersistence(connection, Boolean.parseBoolean(args[1]), Integer.parseInt(args[2]));
            client.checkPersistence();
            for (Scanner in = new Scanner(System.in); in.hasNextInt(); results.flush()) {
                results.println(client.transfer(in.nextInt(), in.nextInt()));
            }
        }
    }
}
