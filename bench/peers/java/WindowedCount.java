// The windowed count with Kafka Streams: WindowedCount ADDRESS NAME WINDOW_MS STATE_DIRECTORY [memory]

import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;

public class WindowedCount {
  public static void main(String[] arguments) {
    String name = arguments[1];
    boolean isInMemory = arguments.length > 4;
    Properties settings = new Properties();
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, name);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[3]);
    settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    // Closed windows are emitted only when a record arrives, by default at most once a second.
    // The last windows would then stay in the store if the input ended within that second.
    settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L);
    if (isInMemory) {
      settings.put(
          StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG,
          "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
    }

    StreamsBuilder builder = new StreamsBuilder(
        new org.apache.kafka.streams.TopologyConfig(new StreamsConfig(settings)));
    var windows = builder
        .stream("events", Consumed.with(Serdes.String(), Serdes.ByteArray()))
        .groupByKey()
        .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMillis(Long.parseLong(arguments[2]))));
    // The in-memory window store does not support onWindowClose.
    var counts = isInMemory
        ? windows.count().suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
        : windows.emitStrategy(EmitStrategy.onWindowClose()).count();
    counts
        .toStream()
        .map((window, count) -> KeyValue.pair(window.key(), count.toString()))
        .to(name, Produced.with(Serdes.String(), Serdes.String()));
    new KafkaStreams(builder.build(), settings).start();
  }
}
