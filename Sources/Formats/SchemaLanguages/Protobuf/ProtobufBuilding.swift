// Initializers for building files programmatically.

extension ProtobufOption {
    package init(_ name: String, _ value: Value) { self.init(name: name, value: value) }
}

extension ProtobufOption.Field {
    package init(_ name: String, _ value: ProtobufOption.Value) {
        self.init(name: name, value: value)
    }
}

extension ProtobufField {
    package init(
        _ label: Label?, _ type: String, _ name: String, _ number: Int,
        _ options: [ProtobufOption] = []
    ) {
        self.init(label: label, type: type, name: name, number: number, options: options)
    }
}

extension ProtobufOneof {
    package init(_ name: String) { self.init(name: name) }
}

extension ProtobufMessage {
    package init(_ name: String) { self.init(name: name) }
}

extension ProtobufEnum {
    package init(_ name: String) { self.init(name: name) }
}

extension ProtobufEnum.Constant {
    package init(_ name: String, _ number: Int) { self.init(name: name, number: number) }
}

extension ProtobufFile {
    /// Creates an empty proto3 file in a package.
    package init(package: String?) {
        self.init()
        syntax = "proto3"
        self.package = package
    }
}
