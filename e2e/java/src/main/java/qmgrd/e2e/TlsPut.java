package qmgrd.e2e;

import com.ibm.mq.MQQueueManager;
import com.ibm.mq.constants.CMQC;
import java.util.Hashtable;

/** Puts the property text over TLS, with the key stores in Java's system properties. */
public final class TlsPut {
    private TlsPut() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        Hashtable<String, Object> properties = target.props();
        properties.put(CMQC.SSL_CIPHER_SUITE_PROPERTY, "*TLS12ORHIGHER");
        MQQueueManager manager = new MQQueueManager(target.qmgr, properties);
        manager.put(target.queue, Target.text(System.getProperty("text")));
        manager.disconnect();
    }
}
