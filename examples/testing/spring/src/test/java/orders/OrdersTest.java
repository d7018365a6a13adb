package orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.TextMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jms.core.JmsTemplate;

@SpringBootTest
class OrdersTest extends WithQueueManager {
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  @Autowired JmsTemplate jms;
  @Autowired ConnectionFactory factory;

  @BeforeEach
  void limitWaits() {
    jms.setReceiveTimeout(PATIENCE.toMillis());
  }

  @RepeatedTest(3)
  void seesOnlyItsOwnMessages(RepetitionInfo run) {
    String order = "order " + run.getCurrentRepetition();
    jms.convertAndSend("ORDERS", order);
    assertThat(jms.receiveAndConvert("CONFIRMATIONS")).isEqualTo("confirmed " + order);
    jms.convertAndSend("CONFIRMATIONS", "left behind");
  }

  @Test
  void aResetCoversOpenTransactions() throws Exception {
    jms.convertAndSend("SMALL", "old");
    try (var context = factory.createContext(jakarta.jms.JMSContext.SESSION_TRANSACTED)) {
      var consumer = context.createConsumer(context.createQueue("SMALL"));
      assertThat(consumer.receiveBody(String.class, PATIENCE.toMillis())).isEqualTo("old");
      post("/qmgrd/reset");
      context.rollback();
      jms.convertAndSend("SMALL", "new");
      assertThat(consumer.receiveBody(String.class, PATIENCE.toMillis())).isEqualTo("new");
    }
  }

  @Test
  void meetsAFullQueue() {
    jms.convertAndSend("SMALL", "first");
    assertThatThrownBy(() -> jms.convertAndSend("SMALL", "second")).rootCause().hasMessageContaining("MQRC_Q_FULL");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/qmgrd/break", "/qmgrd/restart"})
  void reconnects(String failure) throws Exception {
    try (var connection = factory.createContext()) {
      var producer = connection.createProducer();
      var queue = connection.createQueue("SMALL");
      post(failure);
      assertThatThrownBy(() -> producer.send(queue, "lost")).isInstanceOf(jakarta.jms.JMSRuntimeException.class);
    } catch (jakarta.jms.JMSRuntimeException expected) {
      // Closing a broken connection may fail too.
    }
    await().atMost(PATIENCE).ignoreExceptions().untilAsserted(() -> jms.convertAndSend("ORDERS", "later"));
    // Spring closes the shared connection again when its listener notices the failure, which ends a receive early.
    await().atMost(PATIENCE).ignoreExceptions()
        .untilAsserted(() -> assertThat(jms.receiveAndConvert("CONFIRMATIONS")).isEqualTo("confirmed later"));
  }

  @Test
  void exchangesMessagesWithTheCommandLine() throws Exception {
    qmgrd("two\nlines", "put", "--file", "--format", "MQSTR", "--property", "count:int=3", "--property", "JMSType=order");
    var message = (TextMessage) jms.receiveSelected("SMALL", "count > 2 AND JMSType = 'order'");
    assertThat(message.getText()).isEqualTo("two\nlines");
    assertThat(message.getObjectProperty("count")).isEqualTo(3);
    jms.convertAndSend("SMALL", "hello");
    assertThat(qmgrd("", "get")).isEqualTo("hello\n");
  }

  private static String qmgrd(String input, String verb, String... flags) throws Exception {
    var command = new ArrayList<>(List.of("qmgrd", verb, "--data", mq.get("data").asText(), "QM1", "SMALL"));
    command.addAll(List.of(flags));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    try (var in = process.outputWriter()) {
      in.write(input);
    }
    String output = new String(process.getInputStream().readAllBytes());
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }
}
