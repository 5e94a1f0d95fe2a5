package import State

/// Extra state that a ``SecretObserver`` stores about a secret in its own row, and attaches to the secret's in-memory
/// record.
package protocol SecretAnnex: Equatable, Sendable {
    /// Set if this annex makes the secret read-only: the secret's primary region, and the error for any change made
    /// here.
    var readOnly: (region: String, refusal: StoreFailure)? { get }
}

/// The annexes of one record, at most one per type. Most records have none, which needs no allocation.
package struct SecretAnnexes: Equatable, Sendable {
    fileprivate var all: [any SecretAnnex] = []
    /// Whether the observers have attached their annexes for the command being applied. If so, a missing annex does not
    /// exist.
    package internal(set) var areAttached = false

    package var isEmpty: Bool { all.isEmpty }

    package subscript<Annex: SecretAnnex>(_: Annex.Type) -> Annex? {
        get { all.isEmpty ? nil : all.lazy.compactMap { $0 as? Annex }.first }
        set {
            if !all.isEmpty { all.removeAll { type(of: $0) == Annex.self } }
            if let newValue { all.append(newValue) }
        }
    }

    package static func == (a: SecretAnnexes, b: SecretAnnexes) -> Bool {
        a.all.count == b.all.count && a.all.allSatisfy { b.has($0) }
    }

    private func has<Annex: SecretAnnex>(_ annex: Annex) -> Bool { self[Annex.self] == annex }
}

extension SecretRecord {
    /// The secret's primary region, if that is not this region. Known only once observers have attached their annexes.
    package var primaryRegion: String? { readOnly?.region }

    /// Why the secret cannot be changed here, if its primary is in another region.
    package var readOnlyRefusal: StoreFailure? { readOnly?.refusal }

    private var readOnly: (region: String, refusal: StoreFailure)? { annexes.all.lazy.compactMap(\.readOnly).first }
}
