import Foundation

/// Normalizes passwords for SCRAM (RFC 4013), as PostgreSQL does before it stores them.
enum SASLPrep {
    /// Returns the normalized password. As in PostgreSQL, one that SASLprep prohibits is unchanged.
    static func prepared(_ password: String) -> String {
        if password.utf8.allSatisfy({ $0 < 0x80 }) { return password }
        let mapped = password.unicodeScalars.compactMap { scalar -> Unicode.Scalar? in
            switch scalar.value {
            case 0xA0, 0x1680, 0x2000...0x200B, 0x202F, 0x205F, 0x3000: " "
            case 0xAD, 0x34F, 0x1806, 0x180B...0x180D, 0x200C, 0x200D, 0x2060, 0xFE00...0xFE0F,
                0xFEFF:
                nil
            default: scalar
            }
        }
        guard !mapped.isEmpty, !mapped.contains(where: isProhibited), hasOneDirection(mapped) else {
            return password
        }
        return String(String.UnicodeScalarView(mapped)).precomposedStringWithCompatibilityMapping
    }

    /// Returns whether a character is a control character, or was unassigned in Unicode 3.2.
    private static func isProhibited(_ scalar: Unicode.Scalar) -> Bool {
        guard let age = scalar.properties.age, (age.major, age.minor) <= (3, 2) else { return true }
        switch scalar.properties.generalCategory {
        case .control, .format, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator:
            return true
        default:
            return [0x340...0x341, 0x2FF0...0x2FFB, 0xFFFC...0xFFFD].contains { $0 ~= scalar.value }
        }
    }

    /// Returns false for right-to-left text with other letters, or other characters at its ends.
    private static func hasOneDirection(_ scalars: [Unicode.Scalar]) -> Bool {
        func isLetter(_ scalar: Unicode.Scalar) -> Bool {
            scalar.properties.isAlphabetic && scalar.properties.generalCategory != .nonspacingMark
        }
        func isRightToLeft(_ scalar: Unicode.Scalar) -> Bool {
            isLetter(scalar)
                && [0x590...0x7BF, 0xFB1D...0xFDFF, 0xFE70...0xFEFC].contains { $0 ~= scalar.value }
        }
        guard scalars.contains(where: isRightToLeft) else { return true }
        return [scalars.first, scalars.last].allSatisfy { $0.map(isRightToLeft) == true }
            && scalars.filter(isLetter).allSatisfy(isRightToLeft)
    }
}
