package qmgrd.e2e;

import static qmgrd.e2e.Expect.*;

import jakarta.jms.*;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.core.JmsTemplate;

/** A Spring Boot application over Qpid JMS that sets only the address and the login. */
@EnableAutoConfiguration
public class SpringBoot {
  private static String url;
  private static final BlockingQueue<Integer> deliveries = new LinkedBlockingQueue<>();

  @Bean
  ConnectionFactory connectionFactory() {
    return new JmsConnectionFactory(USER, PASSWORD, url);
  }

  @JmsListener(destination = "DEV.SPRING.EVENTS")
  void throwOnce(Message m) throws JMSException {
    deliveries.add(m.getIntProperty("JMSXDeliveryCount"));
    if (!m.getJMSRedelivered()) {
      throw new IllegalArgumentException("the first delivery fails");
    }
  }

  @JmsListener(destination = "DEV.SPRING.REQUESTS")
  String answer(String request) {
    return "re: " + request;
  }

  static void check(String address) throws Exception {
    url = address;
    try (var context = SpringApplication.run(SpringBoot.class, "--spring.main.banner-mode=off")) {
      JmsTemplate jms = context.getBean(JmsTemplate.class);
      jms.convertAndSend("DEV.SPRING.EVENTS", "event");
      for (int count = 1; count <= 2; count++) {
        equal("delivery", deliveries.poll(WAIT_MILLIS, TimeUnit.MILLISECONDS), count);
      }
      equal("reply", QpidJms.text(jms.sendAndReceive("DEV.SPRING.REQUESTS", s -> s.createTextMessage("a"))), "re: a");

      String first = request(jms, "b");
      String second = request(jms, "c");
      equal("second reply", jms.receiveSelectedAndConvert("DEV.SPRING.REPLIES", "JMSCorrelationID = '" + second + "'"), "re: c");
      equal("first reply", jms.receiveSelectedAndConvert("DEV.SPRING.REPLIES", "JMSCorrelationID = '" + first + "'"), "re: b");

      for (int i = 0; i < 10; i++) {
        jms.convertAndSend("DEV.SPRING.WORK", "m" + i);
      }
      for (int i = 0; i < 10; i++) {
        Message m = jms.receive("DEV.SPRING.WORK");
        equal("work", QpidJms.text(m) + " " + m.getIntProperty("JMSXDeliveryCount"), "m" + i + " 1");
      }
    }
    equal("further deliveries", deliveries.poll(), null);
    System.out.println("Spring Boot: passed");
  }

  /** Returns the request's message id. */
  private static String request(JmsTemplate jms, String text) throws JMSException {
    var sent = new AtomicReference<Message>();
    jms.send("DEV.SPRING.REQUESTS", s -> {
      sent.set(s.createTextMessage(text));
      sent.get().setJMSReplyTo(s.createQueue("DEV.SPRING.REPLIES"));
      return sent.get();
    });
    return sent.get().getJMSMessageID();
  }
}
