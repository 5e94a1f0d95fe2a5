internal import Crypto
internal import Encodings
internal import ValueScanning

/// Removes layers of encoding from a value whose format is unknown. The number of layers is limited, so the time is
/// linear in the value's size.
extension SecretBytes {
    /// Shorter stretches of binary data are often valid UTF-8 by chance.
    private static let textByteCountMin = 8
    private static let normalizationRoundsMax = 8

    /// Visits the value, and the result of every sequence of up to `depth` decodings. Trying each sequence finds a
    /// password that itself looks like an escape.
    ///
    /// - Parameter visit: `isWhole` is false for a form that has only parts of the value, among noise.
    func forEachDecoding(depth: Int, _ visit: (_ form: SecretBytes, _ isWhole: Bool) -> Void) {
        var visitedDepths: [Digest: Int] = [:]
        func explore(_ form: SecretBytes, isWhole: Bool, depth: Int) {
            guard depth > 0 else { return visit(form, isWhole) }
            let digest = SHA256.hash(form.bytes)
            guard visitedDepths[digest] ?? 0 < depth else { return }
            visitedDepths[digest] = depth
            visit(form, isWhole)
            if isWhole, let converted = form.utf16Decoded { explore(converted, isWhole: true, depth: depth - 1) }
            let text = form.textStretches
            guard text.count > 0 else { return }
            let isWhole = isWhole && text === form
            for escaping in Escaping.allCases {
                if let decoded = escaping.decode(text) { explore(decoded, isWhole: isWhole, depth: depth - 1) }
            }
            if isWhole, let decoded = text.base64Decoded { explore(decoded, isWhole: true, depth: depth - 1) }
            explore(text.embeddedBase64Decoded, isWhole: false, depth: depth - 1)
        }
        explore(self, isWhole: true, depth: depth)
    }

    /// The value with everything decoded that looks encoded. This may decode too much, but does so alike for every
    /// encoding of a text. It keeps `+`, which may be a space or a digit of Base64.
    var normalized: SecretBytes {
        var text = utf16Decoded ?? self
        for _ in 0..<Self.normalizationRoundsMax {
            let unescaped = Escaping.allCases.reduce(text) { $1 == .form ? $0 : $1.decode($0) ?? $0 }
            guard let decoded = unescaped === text ? text.base64TextsDecoded : unescaped else { break }
            text = decoded
        }
        return text
    }

    /// The value itself if it is UTF-8; otherwise its longer stretches of UTF-8, each followed by a NUL byte.
    var textStretches: SecretBytes {
        guard !isUTF8 else { return self }
        return rewritten(capacity: count + 1) { input, output in
            var start = 0
            while start < input.count {
                let end = input.endOfUTF8(from: start)
                if end - start >= Self.textByteCountMin {
                    output.append(UnsafeRawBufferPointer(rebasing: input[start..<end]))
                    output.append(0)
                }
                start = end + 1
            }
        }
    }

    var isUTF8: Bool { withUnsafeBytes { $0.endOfUTF8(from: 0) == $0.count } }

    private var utf16Decoded: SecretBytes? {
        let encoding = TextEncoding(guessing: self)
        guard case .utf16 = encoding else { return nil }
        return encoding.convert(self)
    }
}

extension UnsafeRawBufferPointer {
    /// Checks only that lead bytes have their continuation bytes, which is enough to tell text from noise.
    fileprivate func endOfUTF8(from start: Int) -> Int {
        var end = start
        while end < count {
            let lead = self[end]
            let length = lead < 0x80 ? 1 : lead < 0xC2 ? 0 : lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : lead < 0xF5 ? 4 : 0
            guard length == 1 || length > 1 && skip(from: end + 1, while: { $0 & 0xC0 == 0x80 }) >= end + length
            else { break }
            end += length
        }
        return end
    }
}
