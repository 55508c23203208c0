extension Seeds {
    /// Inputs of targets that read text.
    static let texts: [String: [String]] = [
        "offset-checkpoint": ["0\n2\nt 0 5\nu 1 0\n", "0\n0\n", ""],
        "meta-properties": [
            "#\ncluster.id=c\nversion=1\nnode.id=1\ndirectory.id=AAAAAAAAAAEAAAAAAAAAAg\n",
            "version=0\nbroker.id=3\n",
        ],
        "known-directories": ["AAAAAAAAAAEAAAAAAAAAAg=/a\nAAAAAAAAAAEAAAAAAAAAAw=\n", ""],
        "console-filter": [
            ".a[-1].b >= 1.5e3 value:\"b\"\n{\"a\":[{\"b\":2000}]}",
            ".at<2025-03-31 header.\"x\"!=y\n{\"at\":\"2024-01-01T00:00:00Z\"}",
        ],
        "console-value": [
            "[\"null\",{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"scale\":2}]\n-253.97",
            "{\"type\":\"long\",\"logicalType\":\"timestamp-micros\"}\n\"2025-03-31T14:30:00Z\"",
            "{\"properties\":{\"a\":{\"$ref\":\"#\"},\"b\":{\"type\":\"string\"}}}\n{}",
            "syntax = \"proto3\"; message M { repeated M m = 1; string s = 2; }\n{\"s\":\"\"}",
        ],
        "partition-metadata": ["version: 0\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg"],
        "epoch-checkpoint": ["0\n2\n0 0\n3 17\n", "0\n0\n"],
        "journal": ["MartletJ", "\0\0\0\u{1}" + String(repeating: "\0", count: 74)],
        "clean-shutdown": ["{\"version\":0,\"brokerEpoch\":12}", ""],
        "directory-names": [
            "00000000000000000017.log\n00000000000000000000.timeindex.swap\n5.snapshot.deleted",
            "t-0\na-b-12\nt-0.0123456789abcdef0123456789abcdef-delete\n"
                + "t-1.0123456789abcdef0123456789abcdef-future",
        ],
        "committed-offset": ["00000000000000001234 0764201115\n"],
        "quorum-state": [
            "{\"leaderId\":1,\"leaderEpoch\":5,\"votedId\":-1,"
                + "\"votedDirectoryId\":\"AAAAAAAAAAEAAAAAAAAAAg\",\"data_version\":1}",
            "{\"clusterId\":\"\",\"leaderId\":1,\"leaderEpoch\":2,\"votedId\":2,"
                + "\"appliedOffset\":0,\"currentVoters\":[{\"voterId\":1},{\"voterId\":2}],"
                + "\"data_version\":0}",
        ],
        "security-properties": [
            "\u{1}\u{0}\u{0}org.x.PlainLoginModule required username=\"a\" password='b\\'c';",
            "\u{1}\u{1}\u{0}x.ScramLoginModule required\n username=a password=b;",
            "\u{2}\u{0}\u{7f}\u{0}\u{6}\u{0}\u{6}\u{3}\u{4}\u{6}",
        ],
        "topic-pattern": [
            "a.*b\nab\naxb", "(?i)foo|ba[r-z]{1,3}\nFOO\nbar", "\\d+\\.[[:alpha:]]\\p{Greek}\n1.a",
            "(?:x|y)*?z$\nxyz", "^\\Qa.b\\E\\x{41}\n",
        ],
        "properties": [
            "# c\na=b\n c : d\\\n  e\nf\\u0041=\\t g\n!\nk", "a\\ b=\\\\\n\\=x=y",
        ],
        "node-config": [
            "process.roles=broker,controller\nnode.id=1\n"
                + "controller.quorum.voters=1@localhost:9093\n"
                + "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n"
                + "controller.listener.names=CONTROLLER\n"
                + "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
                + "log.dirs=/tmp/a,/tmp/b\nlog.retention.hours=5\nmartlet.memory.max=100000000",
            "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://[::1]:9092\n"
                + "controller.quorum.bootstrap.servers=h:1\ncontroller.listener.names=C\n"
                + "max.connections.per.ip.overrides=127.0.0.1:5\nlog.roll.ms=3",
        ],
        "topic-config": [
            "retention.ms=1000\ncleanup.policy=compact,delete\ncompression.type=zstd\n"
                + "min.cleanable.dirty.ratio=0.5\nsegment.bytes=1048576",
            "local.retention.ms=1\nleader.replication.throttled.replicas=0:1,2:3",
        ],
        "connect-json": [
            #"{"id":7,"name":"Zo\u00eb","score":-2.5e-3,"tags":["a",null,true],"#
                + #""home":{"zip":1}}"#,
            #"[18446744073709551615]"#,
            #""\ud83d\ude00\n""#,
        ],
        "connect-json-schemas": [
            #"{"schema":{"type":"struct","fields":[{"type":"int32","optional":true,"#
                + #""default":5,"field":"a"},{"type":"map","keys":{"type":"int8"},"#
                + #""values":{"type":"float","optional":true},"field":"m"},{"type":"bytes","#
                + #""name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"},"#
                + #""doc":"x","field":"d"},{"type":"array","items":{"type":"int32","#
                + #""name":"org.apache.kafka.connect.data.Date"},"field":"t"}]},"#
                + #""payload":{"a":null,"m":[[1,0.5],[2,null]],"d":"/2o=","t":[1,-1]}}"#,
            #"{"payload":"NaN","schema":{"type":"double"}}"#,
            #"{"schema":null,"payload":{"b":1,"a":2}}"#,
        ],
        "connect-headers": [
            #"[1,2.5,300]"#,
            #"{"a":2019-08-23,"b":"14:34:54.346Z"}"#,
            #"2019-08-23T14:34:54.346Z"#,
            #"-1e400"#,
        ],
        "rest-records": [
            #"{"records":[{"key":"a","value":{"b":[1.50,-2e3,null,true]},"partition":1},{"va"#
                + #"lue":"\u00e9\\"}]}"#,
            #"{"key_schema":null,"records":[{"value":0}]}"#,
            #"{"records":[{"value":007}]}"#,
        ],
        "rest-documents": [
            #"{"partition_id":1,"headers":[{"name":"h","value":"AAE="}],"key":{"data":"k","t"#
                + #"ype":"STRING"},"timestamp":"2021-02-05T19:14:42.5Z"}{"value":{"type":"JSO"#
                + #"N","data":{"a":"}"}}}"#,
            #"{"value":{"type":"BINARY","data":"?"}} , {}"#,
        ],
        "schema-avro": [
            #"{"type":"record","name":"a.R","fields":[{"name":"n","type":["null","R"],"#
                + #""default":null},{"name":"e","type":{"type":"enum","name":"E","#
                + #""symbols":["A"]}},{"name":"m","type":{"type":"map","values":"bytes"}}]}"#
                + "\u{0}\u{0}\u{0}\u{2}\u{2}a\u{2}b\u{0}",
            #"{"type":"array","items":{"type":"fixed","name":"F","size":1,"aliases":["G"]}}"#
                + "\u{0}\u{2}a\u{0}",
        ],
        "schema-json": [
            ##"{"$ref":"#/definitions/a","definitions":{"a":{"type":["object","null"],"##
                + ##""properties":{"x":{"$ref":"#/definitions/a"}},"required":["x"]}}}"##
                + "\u{0}{\"x\":{}}",
            #"{"oneOf":[{"multipleOf":0.1},{"items":[{"enum":[1]}],"not":{}}],"#
                + #""patternProperties":{"^a":{"maxLength":2}}}"# + "\u{0}[1]",
        ],
        "schema-pattern": ["^(a|b{2,3})*\\d$\u{0}abb1", "(?<!x)(a+)\\1(?=b)\u{0}aaaab"],
        "schema-protobuf": [
            "syntax = \"proto3\"; package a; message M { optional int32 x = 1 [deprecated = true]; "
                + "map<string, M> m = 2; oneof o { E e = 3; bytes b = 4; } reserved 5 to max; "
                + "enum E { A = 0; } }\u{0}\u{8}\u{1}\u{18}\u{0}",
            "extend .google.protobuf.FieldOptions { repeated string t = 50000; } "
                + "import \"google/protobuf/descriptor.proto\"; "
                + "message G { required group X = 1 { optional float f = 2 [(t) = 'a']; } }",
            "CgFhEgFiIgMKAU1iBnByb3RvMw==",
        ],
        "client-config": [
            "bootstrap.servers=a:1,[::1]:2,PLAINTEXT://c:3\nclient.id=x\nacks=all\n"
                + "linger.ms=5\ncompression.type=lz4\ncompression.lz4.level=3\nbatch.size=100",
            "bootstrap.servers=a:1\ngroup.id=g\ngroup.protocol=consumer\n"
                + "isolation.level=read_committed\nauto.offset.reset=none\nfetch.max.bytes=10\n"
                + "partition.assignment.strategy=range,cooperative-sticky",
        ],
    ]
}
