internal import Crypto

/// Public data about one key's shares: enough to validate each share on its own, but no help in guessing one.
package struct ShareSet: Hashable, Codable, Sendable {
    package static let countMax = 255

    /// The number of shares needed to reconstruct the key.
    package let threshold: UInt8
    let hashes: [[UInt8]]

    package var count: Int { hashes.count }

    /// - Returns: Nil unless 2 ≤ `threshold` ≤ `count` ≤ ``countMax``.
    package static func split(_ key: SealKey, into count: Int, threshold: Int) -> (set: ShareSet, shares: [Share])? {
        guard threshold >= 2, threshold <= count, count <= countMax else { return nil }
        let coefficients = [key.secret] + (1..<threshold).map { _ in SecretBytes.random(count: key.secret.count) }
        let shares = (1...UInt8(count)).map { Share(number: $0, value: Shamir.evaluate(coefficients, at: $0)) }
        return (ShareSet(threshold: UInt8(threshold), hashes: shares.map(\.hash)), shares)
    }
}

/// Collects shares until one seal's threshold is reached. A rejected share changes nothing.
package struct ShareCollector: Sendable {
    /// The progress of the seal that the last share belongs to.
    package struct Progress: Equatable, Codable, Sendable {
        package var seal: String
        /// The numbers of the shares entered for this seal.
        package var entered: [UInt8]
        package var threshold: UInt8
    }

    private let labels: [SealLabel]
    private var shares: [ShareSet: [Share]] = [:]
    package private(set) var progress: Progress?
    package private(set) var key: SealKey?

    package init(for labels: [SealLabel]) { self.labels = labels }

    package mutating func add(_ share: Share) throws(ShareError) {
        let hash = share.hash
        guard let label = labels.first(where: { $0.shareSet?.hashes.contains(hash) == true }), let set = label.shareSet
        else { throw .wrongShareSet }
        var enteredShares = shares[set] ?? []
        guard !enteredShares.contains(where: { $0.number == share.number }) else {
            throw .repeated(number: share.number)
        }
        enteredShares.append(share)
        shares[set] = enteredShares
        progress = Progress(seal: label.name, entered: enteredShares.map(\.number), threshold: set.threshold)
        if enteredShares.count >= set.threshold {
            key = SealKey(key: Shamir.combine(enteredShares.map { ($0.number, $0.value) }))
        }
    }
}
