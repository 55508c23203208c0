import Foundation
import Testing

/// Enforces the size limits and naming rules of CONTRIBUTING.md.
@Suite struct StyleTests {
    @Test func filesStaySmall() {
        for file in SourceTree.written {
            let limit = file.isTest ? 1_000 : 600
            let lines = file.text.split(separator: "\n", omittingEmptySubsequences: false).count - 1
            #expect(lines <= limit, "\(file.path) has \(lines) lines")
        }
    }

    @Test func functionsStaySmall() {
        for file in SourceTree.written {
            for function in Functions.all(in: file.code) where function.lineCount > 70 {
                Issue.record(
                    "\(file.path):\(function.line): a function of \(function.lineCount) lines")
            }
        }
    }

    /// A string literal that stands alone on its line may be longer, as for `swift format`.
    @Test func linesFitTheColumn() {
        for file in SourceTree.written {
            let lines = file.text.split(separator: "\n", omittingEmptySubsequences: false)
            for (index, line) in lines.enumerated() where line.count > 100 {
                if line.drop(while: { $0 == " " }).first == "\"" { continue }
                Issue.record("\(file.path):\(index + 1): \(line.count) columns")
            }
        }
    }

    @Test func eachValueHasItsOwnStatement() {
        for file in SourceTree.written {
            for line in PackedAssignments.lines(in: file.code) {
                Issue.record("\(file.path):\(line): write one statement for each value")
            }
        }
    }

    @Test(arguments: [
        ("(a, b) = (1, f(2, 3))\n", true), ("let (a, b) =\n    try (f(), g())\n", true),
        ("var (a, b): (Int, Int?) = (1, nil)\n", true), ("if x { (a.b, c[0]) = (1, 2) }", true),
        ("(a, b) = (b, a)\n", false), ("let (a, b) = pair()\n", false),
        ("if case (.a, .b) = (x, y) {", false),
        ("let (q, r) = (a * b).divided(by: c)\n", false),
        ("var range: (low: Int, high: Int) = (0, 1)\n", false),
    ])
    func packedAssignmentsAreRecognized(code: String, isPacked: Bool) {
        #expect(PackedAssignments.lines(in: code).isEmpty != isPacked)
    }

    @Test func nothingIsForcedOrUnchecked() throws {
        expectNone(/\btry!|\bas!/, in: SourceTree.sources + SourceTree.tests)
        for path in ["Package.swift", "scripts/make/build.mk"] {
            let text = try SourceTree.text(path)
            #expect(!text.contains("-Ounchecked"), "\(path)")
        }
    }

    /// Each of these calls would start a second implementation of something that a target provides.
    @Test(arguments: [
        ("KafkaText", ["base64Encoded", "addingPercentEncoding", "removingPercentEncoding"]),
        ("KafkaText", ["DateFormatter", "ISO8601", "try Regex(", "0123456789abcdef", "%02x"]),
        ("KafkaTLS", ["makeClientConfiguration", "makeServerConfiguration"]),
        (
            "MartletHTTPClient",
            ["addHTTPClientHandlers", "HTTPRequestEncoder", "HTTPResponseDecoder"]
        ),
    ])
    func basicsHaveOneImplementation(owner: String, calls: [String]) {
        for file in SourceTree.sources where file.target != owner && !file.isGenerated {
            let text = NSString(string: file.text)
            for call in calls where text.range(of: call, options: .literal).location != NSNotFound {
                Issue.record("\(file.path) uses \(call); use \(owner) instead")
            }
        }
    }

    /// Only the contexts and client handlers of these targets use `PeerVerifier` (ADR 34).
    /// `CertificateQuery` rejects every handshake.
    @Test func tlsContextsComeFromTheTLSTargets() {
        let files = SourceTree.sources.filter {
            $0.imports.contains("NIOSSL") && !["KafkaTLS", "ServerTLS"].contains($0.target)
                && $0.name != "CertificateQuery.swift"
        }
        expectNone(
            /NIOSSL(?:ClientHandler|Context|ClientTLSProvider)\(|erificationCallback/, in: files)
    }

    /// A plugin reads a key through its `TypedKey` or its property in `ConnectorSettings`. Only the
    /// members of a key family, whose names are computed, come from the submitted config.
    @Test func pluginsReadNoKeyByItsName() {
        let files = SourceTree.sources.filter {
            $0.layer == "Connectors" || $0.target == "ConnectCore"
                || $0.path.contains(/\/MartletConnect\/(?:Mirror|FileStreams)\//)
        }
        expectNone(/config\["|\.properties\["|\.value\(named:/, in: files)
    }

    @Test func nothingIsLeftForLater() {
        // Spelled in two halves so that this file passes its own test.
        let marks = ["TO" + "DO", "FIX" + "ME", "XX" + "X:"]
        for file in SourceTree.written {
            for mark in marks {
                #expect(!file.text.contains(mark), "\(file.path) contains \(mark)")
            }
        }
    }

    @Test func namesSayWhatIsInside() {
        for file in SourceTree.sources {
            for word in ["Manager", "Utils", "Util.", "Helper"] {
                #expect(!file.name.contains(word), "\(file.path)")
            }
        }
    }
}

/// Finds the bodies of functions and initialisers by matching braces.
struct Functions {
    let line: Int
    let lineCount: Int

    static func all(in code: String) -> [Functions] {
        let start = /\b(?:func\s+[^\s(]+|init[?]?\s*(?=[(<])|subscript\s*(?=[(<])|deinit)/
        return code.matches(of: start).compactMap { match in
            body(in: code[match.range.upperBound...]).map { range in
                Functions(
                    line: 1
                        + code[..<match.range.lowerBound].utf8.count { $0 == UInt8(ascii: "\n") },
                    lineCount: 1 + code[range].utf8.count { $0 == UInt8(ascii: "\n") })
            }
        }
    }

    /// The braces of the body that follows a signature; nil for a requirement without one or for
    /// a call such as `self.init(…)`.
    private static func body(in rest: Substring) -> Range<String.Index>? {
        var depth = 0
        var start: String.Index?
        let bytes = rest.utf8
        var index = bytes.startIndex
        while index < bytes.endIndex {
            switch bytes[index] {
            case UInt8(ascii: "("), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: ")"), UInt8(ascii: "]"): depth -= 1
            case UInt8(ascii: "{"):
                if depth == 0 && start == nil { start = index }
                depth += 1
            case UInt8(ascii: "}"):
                depth -= 1
                if depth == 0, let start { return start..<bytes.index(after: index) }
            case UInt8(ascii: "\n") where depth == 0 && start == nil:
                if !signatureGoesOn(bytes[bytes.index(after: index)...]) { return nil }
            default: break
            }
            if depth < 0 { return nil }
            index = bytes.index(after: index)
        }
        return nil
    }

    private static func signatureGoesOn(_ rest: Substring.UTF8View.SubSequence) -> Bool {
        let next = rest.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n") }.prefix(8)
        let word = String(decoding: Array(next), as: UTF8.self)
        return ["{", "->", "throws", "async", "where", "rethrows"].contains { word.hasPrefix($0) }
    }
}
