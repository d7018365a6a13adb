package qmgrd.e2e;

import com.ibm.mq.MQException;
import com.ibm.mq.MQQueueManager;

/** Connects with the properties user and password, puts a message, and prints the reason code. */
public final class Login {
    private Login() {
    }

    public static void main(String[] args) throws Exception {
        Target target = new Target(args);
        int reason = 0;
        try {
            MQQueueManager manager = target.connect();
            manager.put(target.queue, Target.text("from " + target.user));
            manager.disconnect();
        } catch (MQException e) {
            reason = e.reasonCode;
        }
        System.out.println("reason " + reason);
    }
}
