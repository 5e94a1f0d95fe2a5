/// Combines the keyrings of different times, for replaying a backup across key rotations. Changes no file.
extension Keyring {
    /// Returns this keyring with the earlier terms of `others` added.
    ///
    /// - Parameter oldestTerm: Terms before this one are not added.
    package func merging(_ others: [Keyring], from oldestTerm: UInt32 = 0) throws(KeyringError)
        -> Keyring
    {
        let keys = keys
        var file = keys.file
        var mergedTerms = Set(keys.generations.map(\.term))
        for other in others.map(\.keys) {
            for term in other.generations.map(\.term) where term >= oldestTerm && term < keys.terms.upperBound {
                if mergedTerms.insert(term).inserted { file.keys += try other.wrappedKeys(of: term, for: keys) }
            }
        }
        return try Keyring(file, rootKey: keys.rootKey)
    }

    /// Whether this keyring has the keys of `term`. After a merge, ``terms`` may have holes.
    package func hasKeys(of term: UInt32) -> Bool { (try? generation(term)) != nil }

    /// Returns the keyring's file, with the root key under exactly these seals.
    package func encoded(sealedBy seals: [Seal]) -> [UInt8] {
        let keys = keys
        var file = keys.file
        file.seal(keys.rootKey, under: seals)
        return file.encode()
    }
}
