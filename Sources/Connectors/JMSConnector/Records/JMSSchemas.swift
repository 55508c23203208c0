import MartletConnect

/// The schemas of the records created from JMS messages.
enum JMSSchemas {
    static let key = ConnectSchema.struct(
        name: "io.confluent.connect.jms.Key", ["messageID": .string])

    static let destination = ConnectSchema.struct(
        name: "io.confluent.connect.jms.Destination", isOptional: true,
        ["destinationType": .string, "name": .string])

    static let property = ConnectSchema.struct(
        name: "io.confluent.connect.jms.PropertyValue",
        [
            "propertyType": .string, "boolean": .optionalBoolean, "byte": .optionalInt8,
            "short": .optionalInt16, "integer": .optionalInt32, "long": .optionalInt64,
            "float": .optionalFloat32, "double": .optionalFloat64, "string": .optionalString,
            "bytes": .optionalBytes,
        ])

    static let value = ConnectSchema.struct(
        name: "io.confluent.connect.jms.Value",
        [
            "messageID": .string, "messageType": .string, "timestamp": .int64,
            "deliveryMode": .int32, "correlationID": .optionalString, "replyTo": destination,
            "destination": destination, "redelivered": .boolean, "type": .optionalString,
            "expiration": .int64, "priority": .int32, "properties": .map(.string, property),
            "bytes": .optionalBytes, "map": .optional(.map(.string, property)),
            "text": .optionalString,
        ])
}
