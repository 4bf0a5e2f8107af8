package askback.peers;

import java.io.OutputStream;

/** What the jobs from Kafka to Kafka share: orders in, the revenue of each shop and minute out. */
public final class Orders {
    private Orders() {}

    /** A record of the input. The time is in milliseconds. */
    public static final class Order {
        public String id, shop, customer, item;
        public long time, cents;
    }

    /** A record of the output. The minute is its first millisecond. */
    public record Revenue(String shop, long minute, long cents) {}

    /** Starts a job, and returns. */
    public interface Job {
        void start(Options o) throws Exception;
    }

    /** Runs a job until standard input ends. Whoever reads the output topic measures it. */
    public static void main(String[] args, Job job) {
        try {
            job.start(Options.parse(args, "--brokers", "", "--output", ""));
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (Throwable t) {
            fail(t);
        }
        Runtime.getRuntime().halt(0);
    }

    /** Ends the program, since a job that has failed must not be taken for a slow one. */
    public static void fail(Throwable t) {
        t.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
