package qmgrd.e2e;

import static qmgrd.e2e.Checks.isTrue;
import static qmgrd.e2e.Checks.same;

import com.ibm.mq.MQMessage;
import com.ibm.mq.MQQueue;
import com.ibm.mq.MQQueueManager;
import com.ibm.mq.constants.CMQC;
import com.ibm.mq.constants.CMQXC;
import com.ibm.mq.jms.MQConnectionFactory;
import java.util.ArrayList;
import java.util.Hashtable;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.jms.Connection;
import javax.jms.DeliveryMode;
import javax.jms.JMSException;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.Session;
import javax.jms.TextMessage;

/**
 * Options of IBM's client that change the protocol: read-ahead with several listeners in one session, and compression.
 * Arguments as {@link Target}. The queues are the one named and Q2.
 */
public final class ClientOptions {
    private static final int WAIT = 60_000;
    private static final String AHEAD = "?readAheadAllowed=1";

    private final Target target;

    private ClientOptions(Target t) {
        target = t;
    }

    public static void main(String[] args) throws Exception {
        ClientOptions o = new ClientOptions(new Target(args));
        Checks c = new Checks(args, o::drain);
        c.check("listeners", () -> o.listeners("PPPP", ""));
        c.check("listenersmixed", () -> o.listeners("nPnnPPnP", ""));
        c.check("listenersboth", () -> o.listeners("nPnnPPnP", AHEAD));
        c.check("listenersmany", () -> o.listeners("n".repeat(50) + "PnP", AHEAD));
        c.check("listenerbusy", () -> {
            for (int earlier : List.of(12, 19, 30)) { // the window holds 19
                o.busyListener(earlier);
            }
        });
        c.check("listeneradded", o::addedListener);
        c.check("listenersunit", o::oneMessageInAUnit);
        c.check("compression", o::compression);
        c.exit();
    }

    private void drain() throws Exception {
        MQQueueManager m = target.connect();
        for (String name : List.of(target.queue, "Q2")) {
            Target.drain(m.accessQueue(name, CMQC.MQOO_INPUT_SHARED));
        }
        m.disconnect();
    }

    /** Sends a message for each letter of kinds; P is persistent. */
    private static void send(Session s, String queue, String kinds) throws JMSException {
        MessageProducer p = s.createProducer(s.createQueue("queue:///" + queue));
        for (int i = 0; i < kinds.length(); i++) {
            TextMessage m = s.createTextMessage("x".repeat(5000));
            m.setIntProperty("n", i);
            p.send(m, kinds.charAt(i) == 'P' ? DeliveryMode.PERSISTENT : DeliveryMode.NON_PERSISTENT, 4, 0);
        }
        p.close();
    }

    /** Two listeners in one session each get all their messages in order, whether those arrive before the start or after it. */
    private void listeners(String kinds, String secondOptions) throws Exception {
        for (int mode : List.of(Session.AUTO_ACKNOWLEDGE, Session.DUPS_OK_ACKNOWLEDGE)) {
            try (Connection c = target.factory().createConnection()) {
                Session sending = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
                Session s = c.createSession(false, mode);
                List<BlockingQueue<javax.jms.Message>> got = new ArrayList<>();
                for (String name : List.of(target.queue + AHEAD, "Q2" + secondOptions)) {
                    BlockingQueue<javax.jms.Message> list = new LinkedBlockingQueue<>();
                    s.createConsumer(s.createQueue("queue:///" + name)).setMessageListener(list::add);
                    got.add(list);
                }
                for (int round = 0; round < 2; round++) {
                    send(sending, target.queue, kinds);
                    send(sending, "Q2", kinds);
                    c.start();
                    for (int i = 0; i < 2 * kinds.length(); i++) {
                        javax.jms.Message m = got.get(i % 2).poll(WAIT, TimeUnit.MILLISECONDS);
                        isTrue("listener " + i % 2 + " got message " + i / 2 + " in round " + round, m != null);
                        same(i / 2, m.getIntProperty("n"));
                    }
                }
            }
        }
    }

    /** While one listener has a message, none has left the other's queue: the commit would take it along unseen. */
    private void oneMessageInAUnit() throws Exception {
        for (String options : List.of("", AHEAD)) {
            for (int mode : List.of(Session.SESSION_TRANSACTED, Session.AUTO_ACKNOWLEDGE)) {
                MQQueueManager m = target.connect();
                MQQueue first = m.accessQueue(target.queue, CMQC.MQOO_INQUIRE);
                MQQueue second = m.accessQueue("Q2", CMQC.MQOO_INQUIRE);
                try (Connection c = target.factory().createConnection()) {
                    Session sending = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
                    Session s = c.createSession(mode);
                    BlockingQueue<Object> left = new LinkedBlockingQueue<>();
                    for (String name : List.of(target.queue, "Q2")) {
                        send(sending, name, "PPPP");
                        s.createConsumer(s.createQueue("queue:///" + name + options)).setMessageListener(message -> {
                            try {
                                int depth = first.getCurrentDepth() + second.getCurrentDepth();
                                if (s.getTransacted()) {
                                    s.commit();
                                }
                                left.add(depth);
                            } catch (Exception e) {
                                left.add(e);
                            }
                        });
                    }
                    c.start();
                    for (int want = 7; want >= 0; want--) {
                        same("messages on the queues in mode " + mode + options, want, left.poll(WAIT, TimeUnit.MILLISECONDS));
                    }
                }
                m.disconnect();
            }
        }
    }

    /** A listener that has been reading ahead alone gets a persistent message after a second listener has joined its session. */
    private void addedListener() throws Exception {
        try (Connection c = target.factory().createConnection()) {
            Session sending = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
            Session s = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
            BlockingQueue<javax.jms.Message> got = new LinkedBlockingQueue<>();
            s.createConsumer(s.createQueue("queue:///" + target.queue + AHEAD)).setMessageListener(got::add);
            c.start();
            send(sending, target.queue, "n");
            isTrue("the first message came", got.poll(WAIT, TimeUnit.MILLISECONDS) != null);
            c.stop();
            s.createConsumer(s.createQueue("queue:///Q2")).setMessageListener(got::add);
            c.start();
            for (String kind : List.of("P", "n", "P")) {
                send(sending, target.queue, kind);
                isTrue("message " + kind + " came", got.poll(WAIT, TimeUnit.MILLISECONDS) != null);
            }
        }
    }

    /** A persistent message stays on its queue while its listener is busy with earlier ones, however many the client has reported. */
    private void busyListener(int earlier) throws Exception {
        try (Connection c = target.factory().createConnection()) {
            Session s = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
            send(s, target.queue, "n".repeat(earlier) + "P");
            BlockingQueue<CountDownLatch> calls = new LinkedBlockingQueue<>();
            s.createConsumer(s.createQueue("queue:///" + target.queue + AHEAD)).setMessageListener(m -> {
                CountDownLatch done = new CountDownLatch(1);
                calls.add(done);
                try {
                    done.await(WAIT, TimeUnit.MILLISECONDS);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            c.start();
            MQQueueManager m = target.connect();
            MQQueue q = m.accessQueue(target.queue, CMQC.MQOO_INQUIRE);
            int leftEarly = -1;
            for (int i = 0; i <= earlier; i++) {
                CountDownLatch done = calls.poll(WAIT, TimeUnit.MILLISECONDS);
                isTrue("message " + i + " came", done != null);
                if (i < earlier - 1 && leftEarly < 0 && q.getCurrentDepth() == 0) { // the client may ask once its buffer is empty
                    leftEarly = i;
                }
                done.countDown();
            }
            m.disconnect();
            same("of " + earlier + ", the message during which the persistent one left the queue", -1, leftEarly);
        }
    }

    /** A client that offers compression falls back to none. */
    private void compression() throws Exception {
        String text = "compress me ".repeat(20_000);
        List<List<Integer>> lists = List.of(List.of(CMQXC.MQCOMPRESS_ZLIBFAST, CMQXC.MQCOMPRESS_NONE), List.of(CMQXC.MQCOMPRESS_RLE),
                List.of(CMQXC.MQCOMPRESS_NONE, CMQXC.MQCOMPRESS_ZLIBHIGH), List.of(CMQXC.MQCOMPRESS_NONE));
        for (List<Integer> methods : lists) {
            for (List<Integer> headers : List.of(List.of(CMQXC.MQCOMPRESS_NONE), List.of(CMQXC.MQCOMPRESS_SYSTEM, CMQXC.MQCOMPRESS_NONE))) {
                MQConnectionFactory f = target.client(new MQConnectionFactory());
                f.setMsgCompList(new ArrayList<>(methods));
                f.setHdrCompList(new ArrayList<>(headers));
                try (Connection c = f.createConnection()) {
                    c.start();
                    Session s = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
                    Queue q = s.createQueue("queue:///" + target.queue);
                    s.createProducer(q).send(s.createTextMessage(text));
                    isTrue("the text came back with " + methods, text.equals(Checks.body(s.createConsumer(q).receive(WAIT))));
                }
                Hashtable<String, Object> properties = target.props();
                properties.put(CMQC.MSG_CMP_LIST, new ArrayList<>(methods));
                properties.put(CMQC.HDR_CMP_LIST, new ArrayList<>(headers));
                MQQueueManager m = new MQQueueManager(target.qmgr, properties);
                MQQueue q = m.accessQueue(target.queue, CMQC.MQOO_OUTPUT | CMQC.MQOO_INPUT_SHARED);
                q.put(Target.text(text));
                MQMessage got = new MQMessage();
                q.get(got);
                isTrue("the text came back to the base classes with " + methods, text.equals(Target.text(got)));
                m.disconnect();
            }
        }
    }
}
