package import ByteCodec
internal import State

/// The limits of the list that names the files of `conclave apply` which declare an item.
package enum ManagedBy {
    package static let countMax = 16
    package static let nameByteCountMax = 64

    package static func isValid(_ names: [String]) -> Bool {
        names.count <= countMax
            && names.allSatisfy { name in
                (1...nameByteCountMax).contains(name.utf8.count)
                    && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
            }
    }
}

extension ByteReader {
    package mutating func managedBy() throws(DecodingFailure) -> [String] {
        try texts(max: ManagedBy.countMax, bytesMax: ManagedBy.nameByteCountMax)
    }
}
