// The load of src/sustained/load.ts with Kafka's Java client: a producer and a group member in one process.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class Load {
  private static final long TICK_NANOS = 1_000_000;

  private final JsonNode task;
  private final String topic;
  private final byte[][] payloads;
  private final byte[][] keys;
  private final AtomicLong received = new AtomicLong();
  private final AtomicLong acknowledged = new AtomicLong();
  private volatile boolean isResting;
  private long sent;
  /** The latencies of a paced stretch in milliseconds, and the count of the records before it. */
  private volatile double[] latencies;
  private volatile long before;

  private Load(JsonNode task) throws Exception {
    this.task = task;
    topic = task.get("topic").asText();
    byte[] bytes = Files.readAllBytes(Path.of(task.get("payloadFile").asText()));
    int size = task.get("recordBytes").asInt();
    payloads = new byte[bytes.length / size][];
    Arrays.setAll(payloads, index -> Arrays.copyOfRange(bytes, index * size, (index + 1) * size));
    keys = new byte[task.get("keys").asInt()][];
    Arrays.setAll(keys, index -> String.format("%8d", index).replace(' ', 'k').getBytes(StandardCharsets.UTF_8));
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    ObjectMapper json = new ObjectMapper();
    Load load = new Load(json.readTree(arguments[0]));
    load.createTopic();
    new Thread(load::consume).start();
    // Full batches need a longer linger than low latency allows.
    // Each batch reserves its full size, so many large ones with few records would exhaust buffer.memory.
    boolean hasFewPartitions = load.task.get("partitions").asInt() <= 100;
    KafkaProducer<byte[], byte[]> saturating = load.producer(5, hasFewPartitions ? 131_072 : 16_384);
    KafkaProducer<byte[], byte[]> paced = load.producer(1, 16_384);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      JsonNode stretch = json.readTree(line);
      int rate = stretch.get("rate").asInt();
      String alone = stretch.path("alone").asText();
      System.out.println(json.writeValueAsString(load.run(rate == 0 ? saturating : paced, rate, stretch.get("seconds").asInt(), alone)));
    }
    Runtime.getRuntime().halt(0);
  }

  private static void fail(Throwable error) {
    if (error != null) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private Map<String, Object> settings(Map<String, Object> own) {
    Map<String, Object> settings = new HashMap<>(own);
    settings.put("bootstrap.servers", task.get("address").asText());
    return settings;
  }

  private void createTopic() throws Exception {
    short replicas = (short) task.get("replicas").asInt();
    Map<String, String> config = new HashMap<>();
    task.get("topicConfig").properties().forEach(entry -> config.put(entry.getKey(), entry.getValue().asText()));
    try (Admin admin = Admin.create(settings(Map.of()))) {
      while (admin.describeCluster().nodes().get().size() < replicas) {
        Thread.sleep(100);
      }
      admin.createTopics(List.of(new NewTopic(topic, task.get("partitions").asInt(), replicas).configs(config))).all().get();
    }
    // A leader that starts between two batches takes the second first, and the producer never recovers.
    List<TopicPartition> partitions =
        IntStream.range(0, task.get("partitions").asInt()).mapToObj(index -> new TopicPartition(topic, index)).toList();
    try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of())) {
      consumer.endOffsets(partitions);
    }
  }

  private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> own) {
    return new KafkaConsumer<>(settings(own), new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  private KafkaProducer<byte[], byte[]> producer(int lingerMs, int batchBytes) {
    Map<String, Object> own = Map.of(
        "acks", "all", "batch.size", batchBytes, "linger.ms", lingerMs, "compression.type", task.get("compression").asText());
    return new KafkaProducer<>(settings(own), new ByteArraySerializer(), new ByteArraySerializer());
  }

  private void consume() {
    Map<String, Object> own = Map.of("group.id", "service", "auto.offset.reset", "earliest", "max.poll.records", 5_000);
    try (KafkaConsumer<byte[], byte[]> consumer = consumer(own)) {
      consumer.subscribe(List.of(topic));
      while (true) {
        while (isResting) {
          LockSupport.parkNanos(TICK_NANOS);
        }
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          double[] into = latencies;
          if (into != null) {
            into[(int) (received.get() - before)] = (System.nanoTime() - ByteBuffer.wrap(record.value()).getLong()) / 1e6;
          }
          received.lazySet(received.get() + 1);
        }
      }
    }
  }

  private Map<String, Object> run(KafkaProducer<byte[], byte[]> producer, int rate, int seconds, String alone) {
    before = received.get();
    latencies = rate == 0 ? null : new double[rate * seconds];
    long started = System.nanoTime();
    isResting = alone.equals("producer");
    if (rate > 0) {
      pace(producer, started, rate, seconds);
    } else if (!alone.equals("consumer")) {
      saturate(producer, started + seconds * 1_000_000_000L);
    }
    while (done() < sent) {
      LockSupport.parkNanos(TICK_NANOS);
    }
    Map<String, Object> outcome = new HashMap<>(Map.of("records", sent - before, "seconds", (System.nanoTime() - started) / 1e9));
    if (rate > 0) {
      Arrays.sort(latencies);
      outcome.put("p50", latencies[latencies.length / 2 - 1]);
      outcome.put("p99", latencies[(int) Math.ceil(latencies.length * 0.99) - 1]);
    }
    return outcome;
  }

  /** Returns the count of the records that have gone the whole way of this stretch. */
  private long done() {
    return (isResting ? acknowledged : received).get();
  }

  private void saturate(KafkaProducer<byte[], byte[]> producer, long until) {
    int window = task.get("window").asInt();
    while (System.nanoTime() < until) {
      for (long room = window - (sent - done()); room > 0; room--) {
        send(producer, payloads[(int) (sent % payloads.length)]);
      }
      LockSupport.parkNanos(TICK_NANOS);
    }
  }

  private void pace(KafkaProducer<byte[], byte[]> producer, long started, int rate, int seconds) {
    for (long index = 0; index < (long) rate * seconds; index++) {
      long due = started + index * 1_000_000_000L / rate;
      while (System.nanoTime() < due) {
        LockSupport.parkNanos(TICK_NANOS);
      }
      send(producer, ByteBuffer.wrap(payloads[(int) (sent % payloads.length)].clone()).putLong(due).array());
    }
  }

  private void send(KafkaProducer<byte[], byte[]> producer, byte[] value) {
    producer.send(new ProducerRecord<>(topic, keys[(int) (sent++ % keys.length)], value), this::onAcknowledged);
  }

  private void onAcknowledged(RecordMetadata metadata, Exception error) {
    fail(error);
    acknowledged.incrementAndGet();
  }
}
