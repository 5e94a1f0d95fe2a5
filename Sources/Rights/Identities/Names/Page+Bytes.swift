/// A list element that contains policy documents, so that a page of a thousand could exhaust memory.
protocol DocumentHolding: Sendable {
    /// The approximate size of the element's documents and tags.
    var documentByteCount: Int { get }
}

extension Page {
    /// Maps the page, ending it after the element that brings its documents to 1 MiB.
    func map<Other: DocumentHolding>(_ transform: (Element) -> Other) -> Page<Other> {
        var byteCount = 0
        return prefix { element -> Other? in
            guard byteCount < 1 << 20 else { return nil }
            let mappedElement = transform(element)
            byteCount += mappedElement.documentByteCount
            return mappedElement
        }
    }
}

extension Role: DocumentHolding {
    var documentByteCount: Int { trustPolicy.utf8.count + tags.byteCount }
}

extension InstanceProfile: DocumentHolding {
    var documentByteCount: Int { (role?.documentByteCount ?? 0) + tags.byteCount }
}

extension EntityDetail: DocumentHolding {
    package var documentByteCount: Int {
        let entityByteCount: Int =
            switch entity {
            case .user(let user, _): user.tags.byteCount
            case .group: 0
            case .role(let role, let profiles): profiles.reduce(role.documentByteCount) { $0 + $1.documentByteCount }
            case .policy(_, let versions): versions.reduce(0) { $0 + $1.document.utf8.count }
            }
        return inlinePolicies.reduce(entityByteCount) { $0 + $1.document.utf8.count }
    }
}

extension [IAMTag] {
    fileprivate var byteCount: Int { reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } }
}
