package qmgrd.e2e;

import static qmgrd.e2e.Checks.isTrue;
import static qmgrd.e2e.Checks.same;
import static qmgrd.e2e.Checks.text;

import java.util.Locale;
import javax.jms.JMSConsumer;
import javax.jms.JMSContext;
import javax.jms.Message;

/** Ordinary JMS request/reply applications as the back ends of examples/aggregation. */
public final class Aggregation {
    private static final String[] LEGS = {"Flight", "Hotel", "Car", "Taxi"};
    private static final String CORRELATION = "ID:" + "07".repeat(24);

    private Aggregation() {
    }

    public static void main(String[] args) throws Exception {
        Checks c = new Checks(args);
        try (JMSContext jms = new Target(args).factory().createContext()) {
            c.check("complete", () -> complete(jms));
            c.check("late", () -> late(jms));
        }
        c.exit();
    }

    private static void complete(JMSContext jms) throws Exception {
        book(jms, "");
        for (String leg : LEGS) {
            confirm(jms, leg);
        }
        Message result = receive(jms, "DONE");
        same(CORRELATION, result.getJMSCorrelationID());
        String body = result.getBody(String.class);
        isTrue(body, body.contains("<Status>complete</Status>"));
        for (String leg : LEGS) {
            isTrue(body, body.contains("<" + leg + ">" + leg + " Z\u00fcrich</"));
        }
    }

    private static void late(JMSContext jms) throws Exception {
        book(jms, "<Timeout>0.1</Timeout>");
        text("<Itinerary><Status>timeout</Status></Itinerary>", receive(jms, "DONE"));
        confirm(jms, "Taxi");
        Message late = text("<Confirmation>Taxi Z\u00fcrich</Confirmation>", receive(jms, "LATE"));
        same(42, late.getObjectProperty("price"));
    }

    private static void book(JMSContext jms, String options) {
        jms.createProducer().setJMSCorrelationID(CORRELATION)
                .send(jms.createQueue("BOOKING.IN"), "<Booking><Id>1</Id>" + options + "</Booking>");
    }

    private static void confirm(JMSContext jms, String leg) throws Exception {
        Message request = text("<Request><Id>1</Id></Request>", receive(jms, leg.toUpperCase(Locale.ROOT)));
        same("queue://QM1/BOOKING.REPLY", request.getJMSReplyTo().toString().split("\\?")[0]);
        // A queue created by name adds an MQRFH2, which the reply-to queue of a plain request does not.
        jms.createProducer().setJMSCorrelationID(request.getJMSMessageID()).setProperty("price", 42)
                .send(leg.equals("Taxi") ? jms.createQueue("BOOKING.REPLY") : request.getJMSReplyTo(),
                        "<Confirmation>" + leg + " Z\u00fcrich</Confirmation>");
    }

    private static Message receive(JMSContext jms, String queue) {
        try (JMSConsumer consumer = jms.createConsumer(jms.createQueue("BOOKING." + queue))) {
            Message message = consumer.receive(60_000);
            isTrue("no message on BOOKING." + queue, message != null);
            return message;
        }
    }
}
