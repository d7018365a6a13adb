package qmgrd.e2e;

import static qmgrd.e2e.Checks.isTrue;
import static qmgrd.e2e.Checks.same;
import static qmgrd.e2e.Checks.text;

import javax.jms.DeliveryMode;
import javax.jms.JMSConsumer;
import javax.jms.JMSContext;
import javax.jms.Message;
import javax.jms.Topic;

/** Publishes on one queue manager and receives on another, named by the properties remote.qmgr and remote.port. */
public final class Hierarchy {
    private static final long TIMEOUT = 60_000;

    private Hierarchy() {
    }

    public static void main(String[] args) throws Exception {
        String[] remote = args.clone();
        remote[1] = System.getProperty("remote.port");
        remote[3] = System.getProperty("remote.qmgr");
        Target parent = new Target(args);
        Target child = new Target(remote);
        Checks c = new Checks(args);
        c.check("down", () -> exchange(parent, child, "e2e/down", DeliveryMode.PERSISTENT));
        c.check("up", () -> exchange(child, parent, "e2e/up", DeliveryMode.NON_PERSISTENT));
        c.exit();
    }

    private static void exchange(Target from, Target to, String branch, int mode) throws Exception {
        try (JMSContext publisher = from.factory().createContext(); JMSContext subscriber = to.factory().createContext()) {
            Topic topic = publisher.createTopic(branch + "/fruit");
            Topic all = subscriber.createTopic(branch + "/#");
            JMSConsumer red = subscriber.createConsumer(all, "color = 'red'");
            awaitRoute(publisher, topic, subscriber.createConsumer(all));
            for (int i = 0; i < 5; i++) {
                Message out = publisher.createTextMessage("\u00c4pfel " + i);
                out.setStringProperty("color", "red");
                out.setIntProperty("number", i);
                out.setJMSCorrelationID("order " + i);
                publisher.createProducer().setDeliveryMode(mode).setPriority(6).send(topic, out);
                Message in = text("\u00c4pfel " + i, red.receive(TIMEOUT));
                same(i, in.getIntProperty("number"));
                same("order " + i, in.getJMSCorrelationID());
                same(mode, in.getJMSDeliveryMode());
                same(6, in.getJMSPriority());
                same(topic.getTopicName(), ((Topic) in.getJMSDestination()).getTopicName());
            }
            isTrue("an extra message arrived", red.receive(300) == null);
        }
    }

    /** Publishes until the proxy subscription has reached the publisher's queue manager. */
    private static void awaitRoute(JMSContext publisher, Topic topic, JMSConsumer consumer) throws Exception {
        long deadline = System.currentTimeMillis() + TIMEOUT;
        do {
            isTrue("no publication arrived", System.currentTimeMillis() < deadline);
            publisher.createProducer().send(topic, "probe");
        } while (consumer.receive(100) == null);
    }
}
