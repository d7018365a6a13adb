package qmgrd.e2e;

import com.ibm.mq.jms.MQConnectionFactory;
import com.ibm.msg.client.wmq.WMQConstants;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.jms.Connection;
import javax.jms.Message;
import javax.jms.MessageListener;
import javax.jms.Queue;
import javax.jms.Session;

/** Usage: Traced producer|consumer PORT. It has no tracing code. The consumer prints the context that the agent gave the message. */
public final class Traced implements MessageListener {
    private final CompletableFuture<Message> received = new CompletableFuture<>();

    @Override
    public void onMessage(Message message) {
        received.complete(message);
    }

    public static void main(String[] args) throws Exception {
        MQConnectionFactory factory = new MQConnectionFactory();
        factory.setTransportType(WMQConstants.WMQ_CM_CLIENT);
        factory.setHostName("127.0.0.1");
        factory.setPort(Integer.parseInt(args[1]));
        factory.setChannel("DEV.APP.SVRCONN");
        try (Connection connection = factory.createConnection("app", System.getenv("MQ_APP_PASSWORD"))) {
            Session session = connection.createSession();
            Queue queue = session.createQueue("DEV.ORDERS");
            if (args[0].equals("producer")) {
                session.createProducer(queue).send(session.createTextMessage("order"));
                return;
            }
            Traced listener = new Traced();
            session.createConsumer(queue).setMessageListener(listener);
            connection.start();
            System.out.println(listener.received.get(2, TimeUnit.MINUTES).getStringProperty("traceparent"));
        }
    }
}
