package qmgrd.e2e;

import static qmgrd.e2e.Expect.*;

import jakarta.jms.*;
import java.util.Collections;
import java.util.List;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Usage: QpidJms URL QUEUE. Checks Qpid JMS on an AMQP channel. */
public class QpidJms {
  public static void main(String[] args) throws Exception {
    var factory = new JmsConnectionFactory(args[0]);
    factory.setCloseTimeout(WAIT_MILLIS);
    factory.setConnectTimeout(WAIT_MILLIS);
    failure("JMSSecuritySaslException", () -> factory.createConnection(USER, "wrong").start());
    try (Connection c = connect(factory)) {
      Session s = c.createSession();
      Queue queue = s.createQueue(args[1]);
      browseAndSelect(s, queue);
      requestAndReply(s, queue);
      failure("InvalidDestinationException", () -> s.createProducer(s.createQueue("MISSING")));
      failure("InvalidClientIDException", () -> connect(factory));
      transactions(c, queue);
      temporaryTopicWithDelayAndNoLocal(s);
      sharedSubscriptions(factory);
      onlySeenMessagesCount(factory, s, queue);
      s.createDurableConsumer(s.createTopic("dev/prices"), "prices", "n > 1", false).close();
    }
    try (Connection c = connect(factory)) {
      resumeAndUnsubscribe(c.createSession());
    }
    System.out.println("Qpid JMS: passed");
    SpringBoot.check(args[0]); // in this JVM, to save its start
  }

  static Connection connect(ConnectionFactory factory) throws JMSException {
    Connection c = factory.createConnection(USER, PASSWORD);
    c.setClientID("qpid");
    c.start();
    return c;
  }

  static void sendNumbers(Session s, Destination to) throws JMSException {
    try (MessageProducer producer = s.createProducer(null)) {
      for (int n = 1; n <= 2; n++) {
        Message m = s.createTextMessage("m" + n);
        m.setIntProperty("n", n);
        producer.send(to, m);
      }
    }
  }

  static String text(Message m) {
    try {
      return m.getBody(String.class);
    } catch (JMSException e) {
      throw new AssertionError(e);
    }
  }

  static void browseAndSelect(Session s, Queue queue) throws JMSException {
    sendNumbers(s, queue);
    try (QueueBrowser browser = s.createBrowser(queue)) {
      List<?> messages = Collections.list((java.util.Enumeration<?>) browser.getEnumeration());
      equal("browsed", messages.stream().map(m -> text((Message) m)).toList(), List.of("m1", "m2"));
    }
    try (MessageConsumer consumer = s.createConsumer(queue, "n = 2")) {
      equal("selected", text(consumer.receiveNoWait()), "m2");
      equal("nothing else selected", consumer.receiveNoWait(), null);
    }
    try (MessageConsumer consumer = s.createConsumer(queue)) {
      equal("left over", text(consumer.receive(WAIT_MILLIS)), "m1");
    }
  }

  static void requestAndReply(Session s, Queue queue) throws JMSException {
    TemporaryQueue replies = s.createTemporaryQueue();
    try (MessageProducer producer = s.createProducer(null); MessageConsumer responder = s.createConsumer(queue);
        MessageConsumer requester = s.createConsumer(replies)) {
      MapMessage request = s.createMapMessage();
      request.setDouble("price", 1.5);
      request.setJMSReplyTo(replies);
      producer.send(queue, request);
      MapMessage received = (MapMessage) responder.receive(WAIT_MILLIS);
      Message reply = s.createTextMessage("price " + received.getDouble("price"));
      reply.setJMSCorrelationID(received.getJMSMessageID());
      producer.send(received.getJMSReplyTo(), reply);
      reply = requester.receive(WAIT_MILLIS);
      equal("reply", List.of(text(reply), reply.getJMSCorrelationID()), List.of("price 1.5", request.getJMSMessageID()));
    }
    String name = replies.getQueueName();
    replies.delete();
    failure("2085", () -> s.createProducer(s.createQueue(name)));
  }

  static void expect(MessageConsumer consumer, String text, int deliveries) throws JMSException {
    Message m = consumer.receive(WAIT_MILLIS);
    equal("text and count", List.of(text(m), m.getIntProperty("JMSXDeliveryCount")), List.of(text, deliveries));
  }

  static void transactions(Connection c, Queue queue) throws JMSException {
    try (Session s = c.createSession(Session.SESSION_TRANSACTED)) {
      sendNumbers(s, queue);
      s.rollback();
      sendNumbers(s, queue);
      s.commit();
      MessageConsumer consumer = s.createConsumer(queue);
      expect(consumer, "m1", 1);
      s.rollback();
      expect(consumer, "m1", 2);
      expect(consumer, "m2", 1);
      s.commit();
      equal("left", consumer.receiveNoWait(), null);
    }
  }

  static void temporaryTopicWithDelayAndNoLocal(Session s) throws JMSException {
    TemporaryTopic topic = s.createTemporaryTopic();
    try (MessageConsumer all = s.createConsumer(topic); MessageConsumer foreign = s.createConsumer(topic, null, true);
        MessageProducer producer = s.createProducer(topic)) {
      producer.setDeliveryDelay(200);
      producer.send(s.createTextMessage("delayed"));
      Message m = all.receive(WAIT_MILLIS);
      equal("due", System.currentTimeMillis() >= m.getJMSDeliveryTime(), true);
      equal("own publication", foreign.receiveNoWait(), null);
    }
    topic.delete();
  }

  static void sharedSubscriptions(ConnectionFactory factory) throws JMSException {
    try (Connection a = factory.createConnection(USER, PASSWORD); Connection b = factory.createConnection(USER, PASSWORD)) {
      Session first = a.createSession();
      Session second = b.createSession();
      Topic topic = first.createTopic("dev/prices");
      first.createSharedDurableConsumer(topic, "shared").close();
      sendNumbers(first, topic);
      b.start();
      try (MessageConsumer consumer = second.createSharedDurableConsumer(topic, "shared")) {
        failure("2429", () -> first.unsubscribe("shared"));
        expect(consumer, "m1", 1);
        expect(consumer, "m2", 1);
      }
      first.unsubscribe("shared");
      failure("InvalidDestinationException", () -> second.unsubscribe("shared"));
    }
  }

  static void onlySeenMessagesCount(ConnectionFactory factory, Session s, Queue queue) throws JMSException {
    sendNumbers(s, queue);
    int deliveries = 1;
    for (int mode : new int[] {Session.CLIENT_ACKNOWLEDGE, Session.SESSION_TRANSACTED}) {
      for (boolean closeConsumer : new boolean[] {false, true}) {
        try (Connection c = factory.createConnection(USER, PASSWORD)) {
          c.start();
          MessageConsumer consumer = c.createSession(mode).createConsumer(queue);
          expect(consumer, "m1", deliveries++);
          if (closeConsumer) {
            consumer.close();
          }
        }
      }
    }
    try (MessageConsumer consumer = s.createConsumer(queue)) {
      expect(consumer, "m1", deliveries);
      expect(consumer, "m2", 1);
    }
  }

  static void resumeAndUnsubscribe(Session s) throws JMSException {
    Topic topic = s.createTopic("dev/prices");
    sendNumbers(s, topic);
    try (MessageConsumer consumer = s.createDurableConsumer(topic, "prices", "n > 1", false)) {
      equal("publication", text(consumer.receive(WAIT_MILLIS)), "m2");
    }
    s.unsubscribe("prices");
    failure("InvalidDestinationException", () -> s.unsubscribe("prices"));
  }
}
