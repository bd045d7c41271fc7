// Runs the topologies of `cases.ts` in Kafka Streams: LoadOracle ADDRESS STATE_DIRECTORY
// Each line of the input is "stop", or "start NAME INPUT_PREFIX STEPS OPERATOR SIZE_MS GRACE_MS KEYS ROUND".
// Each is answered with a line.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.SessionStore;

public class LoadOracle {
  final StreamsBuilder builder = new StreamsBuilder();
  final String name, prefix, operator;
  final String[] steps;
  final Duration size, grace;
  final long keys, recordsPerRound;
  KTable<String, String> rows;

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    KafkaStreams streams = null;
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      if (line.equals("stop")) {
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
      } else {
        streams = new LoadOracle(line.split(" ")).start(arguments[0], arguments[1]);
      }
      System.out.println("done");
    }
    System.exit(0);
  }

  LoadOracle(String[] fields) {
    name = fields[1];
    prefix = fields[2];
    steps = fields[3].split(",");
    operator = fields[4];
    size = Duration.ofMillis(Long.parseLong(fields[5]));
    grace = Duration.ofMillis(Long.parseLong(fields[6]));
    keys = Long.parseLong(fields[7]);
    recordsPerRound = Long.parseLong(fields[8]);
  }

  KafkaStreams start(String address, String directory) {
    resultsOf(inputOf("a")).to(name + "-out");
    var config = new Properties();
    config.put("application.id", name);
    config.put("bootstrap.servers", address);
    config.put("state.dir", directory);
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("transaction.timeout.ms", 60_000);
    config.put("enable.metrics.push", false);
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    config.put("statestore.cache.max.bytes", 0);
    config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
    var streams = new KafkaStreams(builder.build(), config);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
    return streams;
  }

  KStream<String, String> inputOf(String topic) {
    KStream<String, String> stream = builder.stream(prefix + "-" + topic);
    for (int at = 0; at < steps.length; at++) {
      int index = at;
      stream = switch (steps[at]) {
        case "filter" -> stream.filter((key, value) -> abs(value) % 7 != index + 1);
        case "keyBy" -> stream
            .selectKey((key, value) -> abs(value) == 0 ? key : "k" + (abs(value) / 4 * 31 + index) % keys)
            .repartition();
        case "enrich" -> stream.leftJoin(rows(), (value, row) ->
            (row == null ? 0 : Long.parseLong(row) + 1) * recordsPerRound >= abs(value) ? value : "-" + abs(value));
        default -> stream;
      };
    }
    return stream;
  }

  KTable<String, String> rows() {
    return rows = rows == null ? builder.table(prefix + "-rows") : rows;
  }

  KStream<String, String> resultsOf(KStream<String, String> stream) {
    ValueJoiner<String, String, String> pair = (left, right) -> left + "," + right + "=1";
    var span = JoinWindows.ofTimeDifferenceAndGrace(size, grace);
    var windows = TimeWindows.ofSizeAndGrace(size, grace);
    return switch (operator) {
      case "records" -> stream.mapValues(value -> abs(value) + "=" + value);
      case "total" -> stream.groupByKey().reduce(LoadOracle::sum).toStream().mapValues(sum -> "total=" + sum);
      case "join" -> stream.join(inputOf("b"), pair, span);
      case "left-join" -> stream.leftJoin(inputOf("b"), pair, span);
      case "session" -> labelled(stream
          .groupByKey()
          .windowedBy(SessionWindows.ofInactivityGapAndGrace(size, grace))
          // The default retention forgets a session one millisecond before it closes.
          .reduce(LoadOracle::sum, Materialized.<String, String, SessionStore<Bytes, byte[]>>as("sessions")
              .withRetention(size.plus(grace).plusMillis(1))));
      default -> labelled(stream
          .groupByKey()
          .windowedBy(operator.equals("hopping") ? windows.advanceBy(size.dividedBy(2)) : windows)
          .reduce(LoadOracle::sum));
    };
  }

  static KStream<String, String> labelled(KTable<Windowed<String>, String> table) {
    return table.toStream().map((key, sum) ->
        KeyValue.pair(key.key(), key.window().start() + "," + key.window().end() + "=" + sum));
  }

  static long abs(String value) {
    return Math.abs(Long.parseLong(value));
  }

  static String sum(String result, String value) {
    return String.valueOf(Long.parseLong(result) + Long.parseLong(value));
  }
}
