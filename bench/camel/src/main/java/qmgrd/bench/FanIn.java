package qmgrd.bench;

import com.ibm.mq.jakarta.jms.MQConnectionFactory;
import com.ibm.msg.client.jakarta.wmq.WMQConstants;
import com.zaxxer.hikari.HikariDataSource;
import org.apache.camel.CamelContext;
import org.apache.camel.Exchange;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.apache.camel.processor.aggregate.jdbc.JdbcAggregationRepository;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jms.connection.CachingConnectionFactory;

/**
 * The fan-in of examples/aggregation as a Camel route with a synced HSQLDB repository. It concatenates the replies
 * without parsing them. Arguments: connection name, channel. It runs until it is killed.
 */
public final class FanIn extends RouteBuilder {
    static final String TRANSACTED = "transacted=true&lazyCreateTransactionManager=false&cacheLevelName=CACHE_CONSUMER";

    private final int consumers;

    FanIn(int consumers) {
        this.consumers = consumers;
    }

    public static void main(String[] args) throws Exception {
        run(args, new FanIn(8));
    }

    static void run(String[] args, RouteBuilder... routes) throws Exception {
        MQConnectionFactory mq = new MQConnectionFactory();
        mq.setTransportType(WMQConstants.WMQ_CM_CLIENT);
        mq.setConnectionNameList(args[0]);
        mq.setChannel(args[1]);
        CachingConnectionFactory cached = new CachingConnectionFactory(mq);
        cached.setSessionCacheSize(16);
        CamelContext camel = new DefaultCamelContext();
        camel.addComponent("jms", JmsComponent.jmsComponent(cached));
        for (RouteBuilder route : routes) {
            camel.addRoutes(route);
        }
        camel.start();
        Thread.currentThread().join();
    }

    @Override
    public void configure() {
        from("jms:BOOKING.REPLY?concurrentConsumers=" + consumers + "&" + TRANSACTED)
                .process(FanIn::setBooking)
                .aggregate(header("booking"), FanIn::concatenate)
                .completionSize(4).aggregationRepository(repository()).parallelProcessing()
                .to("jms:BOOKING.DONE");
    }

    private static JdbcAggregationRepository repository() {
        HikariDataSource database = new HikariDataSource();
        database.setJdbcUrl("jdbc:hsqldb:file:bookings;hsqldb.write_delay=false;hsqldb.tx=mvcc"); // syncs each commit
        for (String table : new String[] {"bookings", "bookings_completed"}) {
            new JdbcTemplate(database).execute("CREATE TABLE " + table
                    + " (id VARCHAR(255) PRIMARY KEY, exchange LONGVARBINARY, version BIGINT)");
        }
        JdbcAggregationRepository repository =
                new JdbcAggregationRepository(new DataSourceTransactionManager(database), "bookings", database);
        repository.setRecoveryInterval(3_600_000); // a recovery scan could deliver a result twice
        return repository;
    }

    private static Exchange concatenate(Exchange stored, Exchange reply) {
        if (stored == null) {
            return reply;
        }
        stored.getIn().setBody(stored.getIn().getBody(String.class) + reply.getIn().getBody(String.class));
        return stored;
    }

    private static void setBooking(Exchange exchange) {
        String body = exchange.getIn().getBody(String.class);
        exchange.getIn().removeHeaders("*");
        exchange.getIn().setHeader("booking", body.substring(body.indexOf('-') + 1, body.lastIndexOf('<')));
    }
}
