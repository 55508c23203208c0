"""Prints registry-formats.txt: values as the serializers of confluent-kafka write them, in hex."""

import json

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import (  # type: ignore[import-untyped]
    descriptor_pb2,
    descriptor_pool,
    message_factory,
    text_format,
    timestamp_pb2,
)

FILE = """
name: "shop.proto" package: "shop" syntax: "proto3" dependency: "google/protobuf/timestamp.proto"
message_type { name: "Refund" field { name: "cents" number: 1 type: TYPE_INT64 } }
message_type {
  name: "Order"
  field { name: "cents" number: 1 type: TYPE_INT64 }
  field { name: "customer_name" number: 2 type: TYPE_STRING }
  field { name: "lines" number: 3 type: TYPE_MESSAGE type_name: ".shop.Order.Line" label: LABEL_REPEATED }
  field { name: "placed" number: 4 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
  field { name: "signature" number: 5 type: TYPE_BYTES }
  field { name: "state" number: 6 type: TYPE_ENUM type_name: ".shop.Order.State" }
  field { name: "weights" number: 7 type: TYPE_DOUBLE label: LABEL_REPEATED }
  nested_type { name: "Line" field { name: "count" number: 1 type: TYPE_SINT32 } }
  enum_type { name: "State" value { name: "OPEN" number: 0 } value { name: "PAID" number: 1 } }
}
"""

client = SchemaRegistryClient.new_client({"url": "mock://"})
file = text_format.Parse(FILE, descriptor_pb2.FileDescriptorProto())
descriptor_pool.Default().AddSerializedFile(file.SerializeToString())


def protobuf(name: str, kind: str, **fields: object) -> None:
    message = message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName(kind))
    serializer = ProtobufSerializer(message, client, {"use.deprecated.format": False})
    print(name, serializer(message(**fields), SerializationContext("orders", MessageField.VALUE)).hex())


protobuf("refund", "shop.Refund", cents=5)
protobuf("line", "shop.Order.Line", count=-3)
protobuf("empty-order", "shop.Order")
protobuf("order", "shop.Order", cents=2**60 + 1, customer_name="Zoë", lines=[{"count": 2}, {"count": -1}],
         placed=timestamp_pb2.Timestamp(seconds=1_700_000_000, nanos=123_000_000), signature=b"\0\xff", state="PAID",
         weights=[0.5, float("inf")])
value = {"cents": 2**60 + 1, "placed": "2023-11-14T22:13:20.123Z"}
print("json", JSONSerializer(json.dumps({"title": "Payment", "type": "object"}), client)(
    value, SerializationContext("payments", MessageField.VALUE)).hex())
