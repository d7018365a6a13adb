package qmgrd.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static qmgrd.e2e.Checks.isTrue;
import static qmgrd.e2e.Checks.same;

import com.ibm.mq.MQMessage;
import com.ibm.mq.MQQueue;
import com.ibm.mq.MQQueueManager;
import com.ibm.mq.MQTopic;
import com.ibm.mq.constants.CMQC;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import javax.jms.JMSConsumer;
import javax.jms.JMSContext;
import javax.jms.Message;
import javax.jms.Topic;

/** Exchanges messages with Mosquitto's clients, over the MQTT channel that the property mqtt.port names. */
public final class Mqtt {
    private static final long TIMEOUT = 60_000;
    private static final String TRUCK = "\ud83d\ude9a";

    private Mqtt() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        Checks c = new Checks(args);
        for (String version : List.of("31", "311", "5")) {
            c.check("to a device, MQTT " + version, () -> toDevice(target, version));
            c.check("from a device, MQTT " + version, () -> fromDevice(target, version));
        }
        c.check("a service answers a request", () -> answer(target));
        c.check("an emoji from a device", () -> emojiFromDevice(target));
        c.check("an emoji to a device", () -> emojiToDevice(target));
        c.check("a durable subscription with an emoji is resumed", () -> emojiDurable(target));
        c.check("an emoji from the base classes", () -> emojiFromBase(target));
        c.exit();
    }

    private static void toDevice(Target target, String version) throws Exception {
        String subscriber = "mosquitto_sub -V " + version + " -c -i lamp" + version + " -q 2 -t e2e/lamps/#";
        outputOf(start(subscriber + " -E"));
        try (JMSContext context = target.factory().createContext()) {
            context.createProducer().setProperty("color", "red").send(context.createTopic("e2e/lamps/1"), "gr\u00fcn");
        }
        same("e2e/lamps/1 gr\u00fcn\n", outputOf(start(subscriber + " -v -C 1")));
    }

    private static void fromDevice(Target target, String version) throws Exception {
        try (JMSContext context = target.factory().createContext()) {
            JMSConsumer consumer = context.createConsumer(context.createTopic("e2e/doors/+"));
            outputOf(start("mosquitto_pub -V " + version + " -q 1 -t e2e/doors/1 -m shut"));
            same("shut", bodyOf(consumer.receive(TIMEOUT)));
        }
    }

    private static void answer(Target target) throws Exception {
        try (JMSContext context = target.factory().createContext()) {
            JMSConsumer consumer = context.createConsumer(context.createTopic("e2e/ask"), "unit = 'kg'");
            Process device = start("mosquitto_rr -V 5 -t e2e/ask -e e2e/reply -m weight -F %D,%p"
                    + " -D publish correlation-data r1 -D publish user-property unit kg");
            Message request = consumer.receive(TIMEOUT);
            same("weight", bodyOf(request));
            context.createProducer().setJMSCorrelationID(request.getJMSCorrelationID()).send(request.getJMSReplyTo(), "42");
            same("r1,42\n", outputOf(device));
        }
    }

    private static void emojiFromDevice(Target target) throws Exception {
        try (JMSContext context = target.factory().createContext()) {
            JMSConsumer all = context.createConsumer(context.createTopic("e2e/in/#"));
            JMSConsumer one = context.createConsumer(context.createTopic("e2e/in/" + TRUCK), "kind = '" + TRUCK + "'");
            outputOf(start("mosquitto_pub -V 5 -q 1 -m here -t e2e/in/" + TRUCK + " -D publish user-property kind " + TRUCK
                    + " -D publish user-property \ud840\udc00 name"));
            for (JMSConsumer consumer : List.of(all, one)) {
                Message message = consumer.receive(TIMEOUT);
                same("here", bodyOf(message));
                same(TRUCK, message.getStringProperty("kind"));
                same("e2e/in/" + TRUCK, ((Topic) message.getJMSDestination()).getTopicName().replace("topic://", ""));
            }
        }
    }

    private static void emojiToDevice(Target target) throws Exception {
        String subscriber = "mosquitto_sub -V 5 -c -i truck -q 1 -t e2e/out/" + TRUCK;
        outputOf(start(subscriber + " -E"));
        try (JMSContext context = target.factory().createContext()) {
            context.createProducer().setProperty("kind", TRUCK).send(context.createTopic("e2e/out/" + TRUCK), "go");
        }
        same("e2e/out/" + TRUCK + ",kind:" + TRUCK + "\n", outputOf(start(subscriber + " -F %t,%P -C 1")));
    }

    private static void emojiDurable(Target target) throws Exception {
        for (int run = 0; run < 2; run++) {
            try (JMSContext context = target.factory().createContext()) {
                context.setClientID("fleet");
                Topic topic = context.createTopic("e2e/kept/" + TRUCK);
                JMSConsumer consumer = context.createDurableConsumer(topic, TRUCK, "kind = '" + TRUCK + "'", false);
                if (run == 1) {
                    same("kept", bodyOf(consumer.receive(TIMEOUT)));
                }
            }
            outputOf(start("mosquitto_pub -V 5 -q 1 -m kept -t e2e/kept/" + TRUCK + " -D publish user-property kind " + TRUCK));
        }
    }

    /** The base classes write four-byte UTF-8 in a folder, and read the resolved topic string only with surrogates. */
    private static void emojiFromBase(Target target) throws Exception {
        MQQueueManager manager = target.connect();
        try (JMSContext context = target.factory().createContext()) {
            JMSConsumer consumer = context.createConsumer(context.createTopic("e2e/base/" + TRUCK));
            MQTopic topic = manager.accessTopic("base/" + TRUCK, "E2E", CMQC.MQTOPIC_OPEN_AS_PUBLICATION, CMQC.MQOO_OUTPUT);
            same("e2e/base/" + TRUCK, topic.getResolvedObjectString());
            MQMessage message = Target.text("base");
            message.setStringProperty("kind", TRUCK);
            topic.put(message);
            same(TRUCK, consumer.receive(TIMEOUT).getStringProperty("kind"));
            MQQueue queue = manager.accessQueue(target.queue, CMQC.MQOO_OUTPUT);
            message = Target.text("base");
            message.setStringProperty("kind", TRUCK);
            queue.put(message);
            same(TRUCK, context.createConsumer(context.createQueue(target.queue)).receive(TIMEOUT).getStringProperty("kind"));
        } finally {
            manager.disconnect();
        }
    }

    private static String bodyOf(Message message) throws Exception {
        isTrue("no publication arrived", message != null);
        return new String(message.getBody(byte[].class), UTF_8);
    }

    private static Process start(String command) throws Exception {
        List<String> words = new ArrayList<>(Arrays.asList(("timeout 60 " + command).split(" ")));
        words.addAll(List.of("-h", "127.0.0.1", "-p", System.getProperty("mqtt.port"),
                "-u", System.getProperty("user"), "-P", System.getProperty("password")));
        return new ProcessBuilder(words).redirectErrorStream(true).start();
    }

    private static String outputOf(Process process) throws Exception {
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        isTrue("the client failed: " + output, process.waitFor() == 0);
        return output;
    }
}
