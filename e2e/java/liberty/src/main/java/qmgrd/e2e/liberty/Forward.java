package qmgrd.e2e.liberty;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import javax.annotation.Resource;
import javax.ejb.EJBException;
import javax.jms.ConnectionFactory;
import javax.jms.JMSContext;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageListener;
import javax.sql.DataSource;

/** Records each message in the database, and sends it to the bean's own queue. It fails on the text "poison". */
public class Forward implements MessageListener {
    @Resource(name = "bean")
    private String bean;

    @Resource(lookup = "jms/factory")
    private ConnectionFactory factory;

    @Resource(lookup = "jdbc/database")
    private DataSource database;

    @Override
    public void onMessage(Message message) {
        try {
            String text = message.getBody(String.class);
            if (text.equals("poison")) {
                throw new EJBException(bean + " cannot process this message");
            }
            try (Connection connection = database.getConnection();
                    PreparedStatement insert = connection.prepareStatement("INSERT INTO received VALUES (?, ?)")) {
                insert.setString(1, bean);
                insert.setString(2, text);
                insert.executeUpdate();
            }
            try (JMSContext context = factory.createContext()) {
                context.createProducer().send(context.createQueue("queue:///APP.OUT." + bean + "?targetClient=1"), text);
            }
        } catch (JMSException | SQLException e) {
            throw new EJBException(e);
        }
    }
}
