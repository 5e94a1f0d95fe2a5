/// Selects one page of a list.
package struct PageRequest: Sendable {
    /// The page size if the caller specifies none (iam-api.md 3.5).
    package static let countDefault = 100

    /// The last sort key of the previous page.
    let startAfter: SortKey?
    let count: Int

    /// - Parameter marker: The marker returned with the previous page.
    /// - Throws: A ValidationError if the marker is invalid.
    package init(marker: String? = nil, count: Int? = nil) throws(IdentityFailure) {
        self.count = count ?? Self.countDefault
        startAfter = try marker.map { marker throws(IdentityFailure) in
            guard let sortKey = Marker.sortKey(in: marker) else { throw .invalidMarker }
            return sortKey
        }
    }
}

/// One page of a list.
package struct Page<Element: Sendable>: Sendable {
    package let elements: [Element]
    /// The marker for the next page; nil on the last page.
    package let nextMarker: String?
    /// The elements' sort keys.
    private let sortKeys: [SortKey]

    /// - Parameter list: The elements, ordered by sort key.
    /// - Parameter sortKey: Returns an element's sort key.
    init(_ request: PageRequest, of list: some Sequence<Element>, at sortKey: (Element) -> SortKey) {
        var elements: [Element] = []
        var isLastPage = true
        for element in list {
            if let start = request.startAfter, sortKey(element) <= start { continue }
            guard elements.count < request.count else {
                isLastPage = false
                break
            }
            elements.append(element)
        }
        let keys = elements.map(sortKey)
        self.init(
            elements: elements, sortKeys: keys, nextMarker: isLastPage ? nil : keys.last.map { Marker.make(at: $0) })
    }

    private init(elements: [Element], sortKeys: [SortKey], nextMarker: String?) {
        self.elements = elements
        self.sortKeys = sortKeys
        self.nextMarker = nextMarker
    }

    package func map<Other>(_ transform: (Element) -> Other) -> Page<Other> {
        Page<Other>(elements: elements.map(transform), sortKeys: sortKeys, nextMarker: nextMarker)
    }

    /// Maps the page, ending it before the first element for which `transform` returns nil. IAM clients follow the
    /// marker even after a short page.
    func prefix<Other>(mapping transform: (Element) -> Other?) -> Page<Other> {
        var mapped: [Other] = []
        for element in elements {
            guard let other = transform(element) else { break }
            mapped.append(other)
        }
        let keptSortKeys = Array(sortKeys.prefix(mapped.count))
        return Page<Other>(
            elements: mapped, sortKeys: keptSortKeys,
            nextMarker: keptSortKeys.count == sortKeys.count
                ? nextMarker : keptSortKeys.last.map { Marker.make(at: $0) })
    }
}

/// Encodes pagination markers: a sort key plus a checksum that detects invalid markers.
private enum Marker {
    private static let checksumByteCount = 4

    static func make(at sortKey: SortKey) -> String {
        Base32.encode(Array(sortKey.text.utf8) + checksum(of: sortKey.text))
    }

    static func sortKey(in marker: String) -> SortKey? {
        guard let bytes = Base32.decode(marker.utf8), bytes.count >= checksumByteCount else { return nil }
        let text = String(decoding: bytes.dropLast(checksumByteCount), as: UTF8.self)
        return bytes.suffix(checksumByteCount).elementsEqual(checksum(of: text)) ? SortKey(text) : nil
    }

    private static func checksum(of text: String) -> [UInt8] {
        let checksum = text.utf8.checksum
        return (0..<UInt64(checksumByteCount)).map { UInt8(truncatingIfNeeded: checksum >> (8 * $0)) }
    }
}
