package qmgrd.e2e;

import com.ibm.msg.client.jms.JmsConnectionFactory;
import com.ibm.msg.client.wmq.WMQConstants;
import javax.jms.JMSException;
import javax.jms.MessageProducer;
import javax.jms.Session;

/** A transacted producer with automatic reconnection. It prints a line for each commit, and ends with its input. */
public final class Commits {
    private Commits() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        JmsConnectionFactory factory = target.factory();
        factory.setIntProperty(WMQConstants.WMQ_CLIENT_RECONNECT_OPTIONS, WMQConstants.WMQ_CLIENT_RECONNECT);
        Session session = factory.createConnection().createSession(true, Session.SESSION_TRANSACTED);
        MessageProducer producer = session.createProducer(session.createQueue("queue:///" + target.queue));
        new Thread(() -> {
            while (true) {
                try {
                    producer.send(session.createTextMessage("a message"));
                    session.commit();
                    System.out.println("committed");
                } catch (JMSException e) {
                    System.err.println(e.getErrorCode() + ": " + e.getCause());
                    rollBack(session);
                }
            }
        }).start();
        System.in.read();
        Runtime.getRuntime().halt(0);
    }

    private static void rollBack(Session session) {
        try {
            session.rollback();
        } catch (JMSException e) {
            System.err.println("cannot roll back: " + e);
            Runtime.getRuntime().halt(1);
        }
    }
}
