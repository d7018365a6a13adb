package qmgrd.e2e;

import java.io.IOException;
import javax.jms.JMSContext;
import javax.jms.JMSProducer;
import javax.jms.JMSRuntimeException;
import javax.jms.Queue;

/**
 * Sends numbered persistent messages in transactions until its standard input ends, and prints each number once it is
 * committed. After a failure it reconnects and continues with new numbers.
 */
public final class ClusterProducer {
    private static final int BATCH = 10;
    private static long next;

    private ClusterProducer() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        Thread input = new Thread(ClusterProducer::awaitEndOfInput);
        input.setDaemon(true);
        input.start();
        while (input.isAlive()) {
            try (JMSContext context = target.factory().createContext(JMSContext.SESSION_TRANSACTED)) {
                Queue queue = context.createQueue(target.queue);
                JMSProducer producer = context.createProducer();
                while (input.isAlive()) {
                    sendBatch(context, producer, queue);
                    Thread.sleep(10);
                }
            } catch (JMSRuntimeException e) {
                System.err.println(e.getCause());
                Thread.sleep(50);
            }
        }
        System.exit(0);
    }

    private static void sendBatch(JMSContext context, JMSProducer producer, Queue queue) {
        long first = next;
        next += BATCH;
        for (long n = first; n < next; n++) {
            producer.send(queue, Long.toString(n));
        }
        context.commit();
        for (long n = first; n < next; n++) {
            System.out.println(n);
        }
    }

    private static void awaitEndOfInput() {
        try {
            System.in.read();
        } catch (IOException e) {
            System.err.println(e);
        }
    }
}
