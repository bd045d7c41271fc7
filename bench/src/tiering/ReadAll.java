// java ReadAll.java HOST:PORT TOPIC COUNT
//
// Reads a topic from offset 0 with Kafka's consumer, checks the offsets, and prints the seconds.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class ReadAll {
  public static void main(String[] args) {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0],
        "isolation.level", "read_committed", "auto.offset.reset", "none");
    var bytes = new ByteArrayDeserializer();
    try (var consumer = new KafkaConsumer<>(config, bytes, bytes)) {
      var partitions = List.of(new TopicPartition(args[1], 0));
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      long start = System.nanoTime();
      for (long next = 0; next < Long.parseLong(args[2]); ) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          if (record.offset() != next++) {
            throw new IllegalStateException("unexpected offset " + record.offset());
          }
        }
      }
      System.out.println((System.nanoTime() - start) / 1e9);
    }
  }
}
