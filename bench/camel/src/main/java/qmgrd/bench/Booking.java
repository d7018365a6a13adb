package qmgrd.bench;

import org.apache.camel.Exchange;
import org.apache.camel.builder.RouteBuilder;

/**
 * The fan-out and the fan-in of examples/aggregation, with one consumer each. The fan-out is one transaction, and stores
 * nothing. The arguments are those of {@link FanIn}.
 */
public final class Booking extends RouteBuilder {
    public static void main(String[] args) throws Exception {
        FanIn.run(args, new Booking(), new FanIn(1));
    }

    @Override
    public void configure() {
        var route = from("jms:BOOKING.IN?" + FanIn.TRANSACTED).process(Booking::makeRequest);
        for (String supplier : new String[] {"FLIGHT", "HOTEL", "CAR", "TAXI"}) {
            route.to("jms:BOOKING." + supplier + "?replyTo=BOOKING.REPLY&explicitQosEnabled=true&" + FanIn.TRANSACTED);
        }
    }

    private static void makeRequest(Exchange exchange) {
        String body = exchange.getIn().getBody(String.class);
        exchange.getIn().removeHeaders("*");
        exchange.getIn().setBody("<Request>" + body.substring(body.indexOf("<Id>"), body.indexOf("<Timeout>")) + "</Request>");
    }
}
