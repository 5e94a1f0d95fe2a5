extension Unicode.Scalar {
    /// Whether an editor shows this character as a plain space, or not at all. Text that is copied from a web page or a
    /// chat often has such characters.
    package var isInvisible: Bool { !isASCII && (properties.isWhitespace || properties.generalCategory == .format) }
}

extension String {
    /// Names the first invisible character for a message, like "the invisible character U+00A0".
    package var invisibleCharacter: String? {
        unicodeScalars.first(where: \.isInvisible).map { scalar in
            let digits = String(scalar.value, radix: 16, uppercase: true)
            return "the invisible character U+" + String(repeating: "0", count: Swift.max(0, 4 - digits.count)) + digits
        }
    }
}
