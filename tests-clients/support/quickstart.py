"""The commands of Apache Kafka's public quickstart, word for word."""

FORMAT = """
KAFKA_CLUSTER_ID="$(bin/kafka-storage.sh random-uuid)"
bin/kafka-storage.sh format --standalone -t $KAFKA_CLUSTER_ID -c config/server.properties
"""
START = "bin/kafka-server-start.sh config/server.properties"
CREATE = "bin/kafka-topics.sh --create --topic quickstart-events --bootstrap-server localhost:9092"
DESCRIBE = "bin/kafka-topics.sh --describe --topic quickstart-events --bootstrap-server localhost:9092"
PRODUCE = "bin/kafka-console-producer.sh --topic quickstart-events --bootstrap-server localhost:9092"
EVENTS = "This is my first event\nThis is my second event\n"
CONSUME = ("bin/kafka-console-consumer.sh --topic quickstart-events --from-beginning"
           " --bootstrap-server localhost:9092")
CONNECT_SETUP = """
echo "plugin.path=libs/connect-file-4.4.0.jar" >> config/connect-standalone.properties
echo -e "foo\\nbar" > test.txt
"""
CONNECT = ("bin/connect-standalone.sh config/connect-standalone.properties"
           " config/connect-file-source.properties config/connect-file-sink.properties")
CONNECT_SINK = "more test.sink.txt"
CONNECT_CONSUME = ("bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic connect-test"
                   " --from-beginning")
CONNECT_RECORDS = (
    '{"schema":{"type":"string","optional":false},"payload":"foo"}\n'
    '{"schema":{"type":"string","optional":false},"payload":"bar"}\n')
CONNECT_MORE = 'echo "Another line" >> test.txt'
CLEAN = "rm -rf /tmp/kafka-logs /tmp/kraft-combined-logs"
