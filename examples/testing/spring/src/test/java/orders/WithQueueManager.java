package orders;
import com.fasterxml.jackson.databind.*;
import org.junit.jupiter.api.*;
import org.springframework.web.client.RestClient;

abstract class WithQueueManager {
  static Process server; // it ends with this JVM, which holds its input open
  static JsonNode mq;

  @BeforeAll static void start() throws Exception {
    if (server != null) return;
    var command = new ProcessBuilder("qmgrd", "start", "--temporary", "--mqsc", "../queues.mqsc");
    server = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    mq = new ObjectMapper().readTree(server.inputReader().readLine());
    for (var key : new String[] {"queueManager", "channel", "connName"}) System.setProperty("ibm.mq." + key, mq.get(key).asText());
  }
  @BeforeEach void reset() { post("/qmgrd/reset"); }
  static void post(String path) { RestClient.create(mq.get("http").asText()).post().uri(path).retrieve().toBodilessEntity(); }
}
