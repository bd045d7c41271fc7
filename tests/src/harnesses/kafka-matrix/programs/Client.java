import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Future;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Client {
  static final String TOPIC = System.getenv("TOPIC");

  public static void main(String[] arguments) throws Exception {
    String codecs = System.getenv("CODECS");
    if (codecs == null) {
      consume();
    } else {
      for (String codec : codecs.split(",")) {
        produce(codec);
      }
    }
  }

  /** Kafka's own handler calls `Subject.getSubject` before 3.9.1, which throws on Java 25. */
  public static class Credentials implements AuthenticateCallbackHandler {
    private Map<String, ?> options;

    @Override
    public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
      options = entries.getFirst().getOptions();
    }

    @Override
    public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
      for (Callback callback : callbacks) {
        switch (callback) {
          case NameCallback name -> name.setName((String) options.get("username"));
          case PasswordCallback password -> password.setPassword(((String) options.get("password")).toCharArray());
          default -> throw new UnsupportedCallbackException(callback);
        }
      }
    }

    @Override
    public void close() {}
  }

  static Properties login() {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", System.getenv("BOOTSTRAP"));
    properties.put("security.protocol", "SASL_PLAINTEXT");
    properties.put("sasl.mechanism", "SCRAM-SHA-256");
    properties.put("sasl.client.callback.handler.class", Credentials.class);
    properties.put("sasl.jaas.config", String.format(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";",
        System.getenv("KAFKA_USER"), System.getenv("KAFKA_PASSWORD")));
    return properties;
  }

  static void produce(String codec) throws Exception {
    Properties properties = login();
    properties.put("compression.type", codec);
    try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
      List<Future<?>> sends = new ArrayList<>();
      for (int index = 0; index < 20; index++) {
        sends.add(producer.send(new ProducerRecord<>(TOPIC, codec + "-" + index + ".".repeat(500))));
      }
      for (Future<?> send : sends) {
        send.get();
      }
    }
  }

  static void consume() {
    Properties properties = login();
    properties.put("group.id", TOPIC);
    properties.put("auto.offset.reset", "earliest");
    properties.put("isolation.level", "read_committed");
    var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(TOPIC));
    while (true) {
      for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
        System.out.println("RECORD " + record.value());
      }
    }
  }
}
