package import ByteCodec

/// Which region wrote a row of facts for the check of a standby. It is the second byte of the row's key, which the
/// other region's name follows.
package enum FactsAuthor: UInt8, CaseIterable {
    case local = 1
    case remote = 2

    package func rowKey(of region: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(26))
            $0.write(rawValue)
            $0.write(region)
        }
    }
}
