import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.util.Base64;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;

/**
 * Runs Debezium's embedded engine until its standard input ends. Each argument is a setting, name=value.
 * It prints a line of JSON for each event, with its key and value as Kafka Connect would write them.
 */
public class Tool {
    private static final Converters WITH_SCHEMAS = new Converters(true);
    private static final Converters BARE = new Converters(false);

    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        for (String arg : args) {
            String[] parts = arg.split("=", 2);
            settings.setProperty(parts[0], parts[1]);
        }
        Runnable engine = DebeziumEngine.create(Connect.class)
                .using(settings)
                .using((DebeziumEngine.CompletionCallback) (success, message, error) -> fail(message, error))
                .notifying(event -> print(event.value()))
                .build();
        new Thread(engine).start();
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }

    private static void fail(String message, Throwable error) {
        System.err.println(message + ": " + error);
        Runtime.getRuntime().halt(1);
    }

    private static synchronized void print(SourceRecord event) {
        System.out.printf("{\"Topic\":\"%s\",\"JSON\":%s,\"Bare\":%s}%n",
                event.topic(), WITH_SCHEMAS.convert(event), BARE.convert(event));
        System.out.flush();
    }

    private record Converters(JsonConverter keys, JsonConverter values) {
        Converters(boolean schemas) {
            this(new JsonConverter(), new JsonConverter());
            keys.configure(Map.of("schemas.enable", schemas), true);
            values.configure(Map.of("schemas.enable", schemas), false);
        }

        String convert(SourceRecord event) {
            byte[] key = keys.fromConnectData(event.topic(), event.keySchema(), event.key());
            byte[] value = values.fromConnectData(event.topic(), event.valueSchema(), event.value());
            return "[" + quote(key) + "," + quote(value) + "]";
        }

        private static String quote(byte[] bytes) {
            return bytes == null ? "null" : "\"" + Base64.getEncoder().encodeToString(bytes) + "\"";
        }
    }
}
