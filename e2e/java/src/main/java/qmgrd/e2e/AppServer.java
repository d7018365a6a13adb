package qmgrd.e2e;

import static qmgrd.e2e.Checks.reason;
import static qmgrd.e2e.Checks.same;
import static qmgrd.e2e.Checks.text;

import com.ibm.mq.constants.CMQC;
import com.ibm.mq.jms.MQXAConnectionFactory;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import javax.jms.Connection;
import javax.jms.ConnectionConsumer;
import javax.jms.Destination;
import javax.jms.JMSException;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.ServerSession;
import javax.jms.ServerSessionPool;
import javax.jms.Session;
import javax.jms.Topic;
import javax.jms.TransactionInProgressException;
import javax.jms.XAConnection;
import javax.jms.XASession;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** What an application server does with the client, as a user who is not an administrator. */
public final class AppServer {
    private static final String BACKOUT = "DEV.BEANS.BACKOUT";
    private static Target target;

    private interface Activation {
        ConnectionConsumer start(Connection connection, Pool pool) throws JMSException;
    }

    private record Id(int getFormatId, byte[] getGlobalTransactionId, byte[] getBranchQualifier) implements Xid { }

    /** One transacted server session, whose listener rolls back the text "poison". */
    private static final class Pool implements ServerSessionPool, ServerSession {
        final List<String> seen = new CopyOnWriteArrayList<>();
        final Semaphore free = new Semaphore(1);
        private final Session session;
        private boolean failed;

        Pool(Connection connection) throws JMSException {
            session = connection.createSession(true, Session.SESSION_TRANSACTED);
            session.setMessageListener(m -> {
                seen.add(Checks.body(m));
                failed = Checks.body(m).equals("poison");
            });
        }

        @Override
        public ServerSession getServerSession() {
            free.acquireUninterruptibly();
            return this;
        }

        @Override
        public Session getSession() {
            return session;
        }

        @Override
        public void start() {
            new Thread(() -> {
                try {
                    failed = false;
                    session.run();
                    if (failed) {
                        session.rollback();
                    } else {
                        session.commit();
                    }
                } catch (JMSException e) {
                    seen.add(e.toString());
                } finally {
                    free.release();
                }
            }).start();
        }
    }

    public static void main(String[] args) throws Exception {
        target = new Target(args);
        Admin admin = new Admin(target);
        String backout = "BOTHRESH(2) BOQNAME(" + BACKOUT + ")";
        admin.queue(target.queue, backout);
        admin.queue(BACKOUT, "");
        admin.mqsc("ALTER QMGR MARKINT(NOLIMIT)",
                "DEFINE QMODEL(BEANS.MODEL) DEFTYPE(PERMDYN) SHARE DEFSOPT(SHARED) REPLACE " + backout,
                "DEFINE TOPIC(BEANS) TOPICSTR('beans') MDURMDL(BEANS.MODEL) MNDURMDL(BEANS.MODEL) REPLACE",
                "SET AUTHREC PROFILE(BEANS) OBJTYPE(TOPIC) GROUP('mqclient') AUTHADD(PUB,SUB,RESUME)",
                "SET AUTHREC PROFILE(" + BACKOUT + ") OBJTYPE(QUEUE) GROUP('mqclient') AUTHADD(PUT,GET,BROWSE,INQ,PASSALL)");
        Queue queue = new com.ibm.mq.jms.MQQueue(target.queue);
        Topic topic = new com.ibm.mq.jms.MQTopic("beans");
        Checks checks = new Checks(args);
        checks.check("queue", () -> bean(queue, null, (c, pool) -> c.createConnectionConsumer(queue, null, pool, 1)));
        checks.check("nondurable", () -> bean(topic, null, (c, pool) -> c.createConnectionConsumer(topic, null, pool, 1)));
        checks.check("durable", () -> bean(topic, "a", (c, pool) -> c.createDurableConnectionConsumer(topic, "a", null, pool, 1)));
        checks.check("shared", () -> bean(topic, null, (c, pool) -> c.createSharedConnectionConsumer(topic, "b", null, pool, 1)));
        checks.check("sharedDurable", () -> bean(topic, "c", (c, pool) -> c.createSharedDurableConnectionConsumer(topic, "c", null, pool, 1)));
        checks.check("plainSubscriber", () -> plainSubscriber(topic));
        checks.check("sendAfterTimeout", () -> {
            sendAfterTimeout(queue);
            same(0, admin.depth(target.queue));
        });
        admin.mqsc("ALTER QMGR MARKINT(5000)");
        checks.exit();
    }

    private static void bean(Destination destination, String durableName, Activation activation) throws Exception {
        try (Connection connection = target.factory().createConnection()) {
            connection.setClientID("beans");
            Pool pool = new Pool(connection);
            ConnectionConsumer consumer = activation.start(connection, pool);
            connection.start();
            Session session = connection.createSession();
            MessageProducer producer = session.createProducer(destination);
            producer.send(session.createTextMessage("first"));
            producer.send(session.createTextMessage("poison"));
            text("poison", session.createConsumer(session.createQueue(BACKOUT)).receive(60_000));
            producer.send(session.createTextMessage("last"));
            Checks.soon("the last message is committed", () -> pool.seen.contains("last") && pool.free.availablePermits() == 1);
            same(List.of("first", "poison", "poison", "last"), pool.seen);
            consumer.close();
            if (durableName != null) {
                session.unsubscribe(durableName);
            }
        }
    }

    /** A subscriber without server sessions moves a poison message too. */
    private static void plainSubscriber(Topic topic) throws Exception {
        try (Connection connection = target.factory().createConnection()) {
            connection.start();
            Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
            MessageConsumer consumer = session.createConsumer(topic);
            session.createProducer(topic).send(session.createTextMessage("poison"));
            session.createProducer(topic).send(session.createTextMessage("last"));
            session.commit();
            for (int i = 0; i < 2; i++) {
                text("poison", consumer.receive(60_000));
                session.rollback();
            }
            text("last", consumer.receive(60_000));
            session.commit();
            text("poison", session.createConsumer(session.createQueue(BACKOUT)).receiveNoWait());
            session.commit();
        }
    }

    /** A transaction manager rolls the branch back while the application is still running. */
    private static void sendAfterTimeout(Queue queue) throws Exception {
        try (XAConnection connection = target.client(new MQXAConnectionFactory()).createXAConnection()) {
            XASession session = connection.createXASession();
            XAResource resource = session.getXAResource();
            MessageProducer producer = session.createProducer(queue);
            for (byte round = 0; round < 2; round++) {
                Xid id = new Id(1, new byte[] {round}, new byte[] {1});
                resource.start(id, XAResource.TMNOFLAGS);
                producer.send(session.createTextMessage("first"));
                resource.end(id, XAResource.TMFAIL);
                resource.rollback(id);
                reason(CMQC.MQRC_SYNCPOINT_NOT_AVAILABLE, () -> producer.send(session.createTextMessage("second")));
            }
            try {
                session.getSession().commit();
                throw new AssertionError("an XA session has committed a local unit of work");
            } catch (TransactionInProgressException expected) {
                // So 2072 refuses nothing that the application could commit.
            }
        }
    }
}
