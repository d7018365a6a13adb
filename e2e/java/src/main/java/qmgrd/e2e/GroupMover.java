package qmgrd.e2e;

import com.ibm.msg.client.jms.JmsConnectionFactory;
import com.ibm.msg.client.wmq.WMQConstants;
import javax.jms.JMSConsumer;
import javax.jms.JMSContext;
import javax.jms.JMSRuntimeException;
import javax.jms.Queue;

/**
 * Connects by group name and moves messages from one shared queue to another, one per transaction. Halfway, within a
 * transaction, it kills its member. It never reconnects by itself: the client library does.
 */
public final class GroupMover {
    private static final long WAIT_MILLIS = 60_000;
    private static final int MAX_FAILURES = 100;

    private GroupMover() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        JmsConnectionFactory factory = target.factory();
        factory.setStringProperty(WMQConstants.WMQ_CONNECTION_NAME_LIST, System.getProperty("members"));
        factory.setIntProperty(WMQConstants.WMQ_CLIENT_RECONNECT_OPTIONS, WMQConstants.WMQ_CLIENT_RECONNECT);
        int count = Integer.getInteger("count");
        int failures = 0;
        boolean killed = false;
        try (JMSContext context = factory.createContext(JMSContext.SESSION_TRANSACTED)) {
            JMSConsumer in = context.createConsumer(context.createQueue(target.queue + ".IN"));
            Queue out = context.createQueue("queue:///" + target.queue + ".OUT?targetClient=1");
            for (int moved = 0; moved < count;) {
                try {
                    String text = in.receiveBody(String.class, WAIT_MILLIS);
                    if (text == null) {
                        throw new AssertionError("no message after " + moved);
                    }
                    context.createProducer().send(out, text);
                    if (moved == count / 2 && !killed) {
                        killed = new ProcessBuilder("sh", "-c", "kill -9 " + Long.getLong("victim")).start().waitFor() == 0;
                    }
                    context.commit();
                    moved++;
                } catch (JMSRuntimeException e) {
                    System.out.println("after " + moved + ": " + e.getCause());
                    if (++failures > MAX_FAILURES) {
                        throw e;
                    }
                    context.rollback();
                    Thread.sleep(100);
                }
            }
        }
        System.out.println("moved " + count + ", rolled back " + failures);
        System.exit(killed && failures > 0 ? 0 : 1);
    }
}
