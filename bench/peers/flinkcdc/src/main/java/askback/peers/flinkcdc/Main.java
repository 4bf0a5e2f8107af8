package askback.peers.flinkcdc;

import askback.peers.Options;
import askback.peers.Orders;
import java.io.OutputStream;
import java.nio.file.Files;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

/** Keeps the totals of each region in PostgreSQL, by Flink SQL and Flink CDC, until standard input ends. */
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        try {
            start(Options.parse(args, "--port", "", "--user", ""));
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (Throwable t) {
            Orders.fail(t);
        }
        Runtime.getRuntime().halt(0);
    }

    private static void start(Options o) throws Exception {
        Configuration c = new Configuration();
        for (String host : new String[] {"rest.bind-address", "rest.address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            c.setString(host, "127.0.0.1");
        }
        c.setString("parallelism.default", o.text("--parallel"));
        c.setString("pipeline.object-reuse", "true");
        c.setString("restart-strategy.type", "none");
        c.setString("state.backend.type", "hashmap");
        c.setString("execution.checkpointing.interval", "10 s");
        c.setString("execution.checkpointing.dir", Files.createTempDirectory("checkpoints").toUri().toString());
        c.setString("table.exec.mini-batch.enabled", "true");
        c.setString("table.exec.mini-batch.allow-latency", "200 ms");
        c.setString("table.exec.mini-batch.size", "20000");
        c.setString("table.exec.sink.upsert-materialize", "NONE");

        TableEnvironment env = TableEnvironment.create(c);
        String login = "'username' = '%s', 'password' = '%s'".formatted(o.text("--user"), System.getenv("PGPASSWORD"));
        // Each table needs a slot. A publication of its own keeps the other's changes out of that.
        String source = """
            CREATE TABLE %1$s (id BIGINT, %2$s, PRIMARY KEY (id) NOT ENFORCED) WITH (
                'connector' = 'postgres-cdc', 'hostname' = '127.0.0.1', 'port' = '%3$s', %4$s,
                'database-name' = 'postgres', 'schema-name' = 'public', 'table-name' = '%1$s',
                'slot.name' = '%1$s', 'debezium.publication.name' = '%1$s', 'decoding.plugin.name' = 'pgoutput',
                'scan.incremental.snapshot.enabled' = 'true', 'scan.incremental.snapshot.chunk.size' = '100000',
                'debezium.max.batch.size' = '8192', 'debezium.max.queue.size' = '32768', 'debezium.poll.interval.ms' = '20')""";
        env.executeSql(source.formatted("orders", "shop BIGINT, cents BIGINT", o.text("--port"), login));
        env.executeSql(source.formatted("shops", "region BIGINT", o.text("--port"), login));
        env.executeSql("""
            CREATE TABLE totals (region BIGINT, cents BIGINT, PRIMARY KEY (region) NOT ENFORCED) WITH (
                'connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:%s/postgres?reWriteBatchedInserts=true', %s,
                'table-name' = 'totals', 'sink.buffer-flush.max-rows' = '20000', 'sink.buffer-flush.interval' = '200 ms')"""
            .formatted(o.text("--port"), login));
        env.executeSql("INSERT INTO totals SELECT region, SUM(cents) FROM orders JOIN shops ON orders.shop = shops.id GROUP BY region")
            .getJobClient().orElseThrow().getJobExecutionResult()
            .whenComplete((result, t) -> Orders.fail(t != null ? t : new IllegalStateException("the job has ended")));
    }
}
