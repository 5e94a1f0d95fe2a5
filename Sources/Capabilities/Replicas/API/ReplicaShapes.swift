internal import API
internal import State

/// Input constraints for the replica members, named as in AWS's model (behaviour 1.6).
extension Shapes {
    static let region = StringShape(1...128, pattern: .region)
    static let removeReplicaRegions = StringListShape(count: 1...StateLimits.regionsPerRequestMax, element: region)
}

extension ShapePattern {
    /// `RegionType`: one or more lower-case words, each followed by a hyphen, and then a number.
    static let region = ShapePattern(#"^([a-z]+-)+\d+$"#) { bytes in
        let parts = bytes.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard parts.count >= 2, let number = parts.last, parts.allSatisfy({ !$0.isEmpty }) else { return false }
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        return parts.dropLast().allSatisfy { $0.allSatisfy(letters.contains) }
            && number.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
    }
}
