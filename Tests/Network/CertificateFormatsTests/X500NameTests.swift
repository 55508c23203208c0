import CertificateFormats
import Foundation
import KafkaText
import Testing

/// Compares names with Java's `X500Principal`.
@Suite struct X500NameTests {
    private func parse(_ hex: some StringProtocol) throws -> X500Name {
        try X500Name(ASN1Value(try #require(Hex.decode(hex.utf8))))
    }

    /// Subjects as they are encoded, and as Java's `X500Principal.getName()` writes them.
    @Test(arguments: [
        (
            "303e310b3009060355040613025345310e300c060355040a13054269726473310f300d060355040b130650"
                + "656f706c65310e300c06035504031305616c696365", "CN=alice,OU=People,O=Birds,C=SE"
        ),
        (
            "30283110300e060355040a1307412b42203d2043311430120603550403130b536d6974682c204a6f686e",
            #"CN=Smith\, John,O=A\+B \= C"#
        ),
        (
            "3027310a3008060355040a1301783119301706035504031310206c65616420616e6420747261696c20",
            #"CN=\ lead and trail\ ,O=x"#
        ),
        (
            "3022310c300a060355040a0c03613b623112301006035504030c092368617368236d6964",
            ##"CN=\#hash\#mid,O=a\;b"##
        ),
        (
            "3022310a300806035504031301783114301206092a864886f70d01090116056140622e63",
            "1.2.840.113549.1.9.1=#16056140622e63,CN=x"
        ),
        (
            "304231133011060a0992268993f22c6401191603636f6d31173015060a0992268993f22c64011916076578"
                + "616d706c6531123010060a0992268993f22c64010113027531", "UID=u1,DC=example,DC=com"
        ),
        (
            "301f310c300a060355040a0c033c783e310f300d06035504030c06c3a52271225c",
            #"CN=å\"q\"\\,O=\<x\>"#
        ),
        (
            "3022310a3008060355040a1301633114300806035504031301613008060355040b130162",
            "CN=a+OU=b,O=c"
        ),
        ("3018310a3008060355040313017a310a30080603550405130135", "2.5.4.5=#130135,CN=z"),
    ])
    func formatsSubjectsAsJavaDoes(encoded: String, name: String) throws {
        #expect(try parse(encoded).text == name)
    }

    @Test func formatsEveryStringTypeAsJavaDoes() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/subjects.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        #expect(lines.count == 300)
        for columns in lines.map({ $0.split(separator: " ") }) {
            let text = try? parse(columns[0]).text
            let found = text.map { Hex.encode($0.utf8) } ?? "rejected"
            #expect(found == columns[1], "\(columns[0])")
        }
    }

    /// U+0600 forms one `Character` with the comma after it.
    @Test func escapesCommaInsideGraphemeCluster() throws {
        let name = try parse("300f310d300b06035504030c0461d8802c")
        #expect(Array(name.text.utf8) == Array("CN=a\u{600}\\,".utf8))
    }

    @Test func comparisonIgnoresCaseSpacesAndStringType() throws {
        let printable = try parse("300e310c300a06035504031303412062")
        #expect(try printable == parse("300f310d300b06035504030c0461202042"))
        #expect(try printable != parse("300e310c300a06035504031303412063"))
    }
}
