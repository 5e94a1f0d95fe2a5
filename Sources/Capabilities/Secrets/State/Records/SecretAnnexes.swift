package import State

/// Extra state that a ``SecretObserver`` stores about a secret in its own row, and attaches to the secret's in-memory
/// record.
package protocol SecretAnnex: Equatable, Sendable {
    /// Set if this annex makes the secret read-only: the secret's primary region, and the error for any change made
    /// here.
    var readOnlyReason: (region: String, refusal: StoreFailure)? { get }
}

/// The annexes of one record, at most one per type. Most records have none, which needs no allocation.
package struct SecretAnnexes: Equatable, Sendable {
    fileprivate var elements: [any SecretAnnex] = []
    /// Whether the observers have attached their annexes for the command being applied. If so, an annex that is absent
    /// here is not stored either.
    package internal(set) var areAttached = false

    package var isEmpty: Bool { elements.isEmpty }

    /// Each node calls this several times for a replicated write, unspecialized. A lazy sequence here would look up type
    /// metadata on every call, and cost more than queueing the delivery.
    package subscript<Annex: SecretAnnex>(_: Annex.Type) -> Annex? {
        get {
            for element in elements where type(of: element) == Annex.self { return element as? Annex }
            return nil
        }
        set {
            if !elements.isEmpty { elements.removeAll { type(of: $0) == Annex.self } }
            if let newValue { elements.append(newValue) }
        }
    }

    package static func == (a: SecretAnnexes, b: SecretAnnexes) -> Bool {
        a.elements.count == b.elements.count && a.elements.allSatisfy { b.contains($0) }
    }

    private func contains<Annex: SecretAnnex>(_ annex: Annex) -> Bool { self[Annex.self] == annex }
}

extension SecretRecord {
    /// The secret's primary region, if that is not this region. Known only once observers have attached their annexes.
    package var primaryRegion: String? { readOnlyReason?.region }

    /// Why the secret cannot be changed here, if its primary is in another region.
    package var readOnlyRefusal: StoreFailure? { readOnlyReason?.refusal }

    private var readOnlyReason: (region: String, refusal: StoreFailure)? {
        annexes.elements.lazy.compactMap(\.readOnlyReason).first
    }
}
