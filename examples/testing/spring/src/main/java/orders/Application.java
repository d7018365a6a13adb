package orders;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.messaging.handler.annotation.SendTo;

/** The application under test. It knows nothing of qmgrd. */
@SpringBootApplication
public class Application {
  @JmsListener(destination = "ORDERS")
  @SendTo("CONFIRMATIONS")
  String confirm(String order) {
    return "confirmed " + order;
  }

  public static void main(String[] args) {
    SpringApplication.run(Application.class, args);
  }
}
