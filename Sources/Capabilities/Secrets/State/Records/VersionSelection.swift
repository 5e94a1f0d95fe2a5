import ByteCodec
internal import State

/// Which version a read asks for: by id, by label, by both, or the current one.
package struct VersionSelector: Hashable, Sendable {
    /// `VersionId`.
    package var id: VersionID?
    /// `VersionStage`.
    package var label: StagingLabel?

    /// Neither: AWSCURRENT.
    package init(id: VersionID? = nil, label: StagingLabel? = nil) {
        self.id = id
        self.label = label
    }
}

/// The head of a record and the one version that a read asks for, decoded without the description and the other versions.
/// A deprecated version is not there, but what it is found by.
struct VersionSelection {
    /// Without description and versions; with ``SecretRecord/others`` if no version with a label is the one.
    var head: SecretRecord
    /// The version by id, or by label if no id was asked for; nil if there is none.
    var version: SecretVersion?

    /// - Parameter name: The secret's, if it is known: its text is used again.
    init(decoding bytes: RawSpan, _ selector: VersionSelector, expecting name: SecretName? = nil) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            var selection = VersionSelection(head: try reader.recordHead(expecting: name))
            if try reader.flag() { try reader.skipField(max: StateLimits.descriptionBytesMax) }
            selection.head.type = try reader.optionalText(max: StateLimits.typeBytesMax)
            selection.head.tags = try reader.optional { reader throws(DecodingFailure) in
                try reader.list(max: StateLimits.tagsPerSecretMax) { reader throws(DecodingFailure) in try reader.tag() }
            }
            let count = try reader.count(max: StateLimits.totalLabelsPerSecretMax)
            for _ in 0..<count {
                let length = try reader.count(max: SecretVersion.encodedBytesMax)
                // Copies of the reader look ahead; the reader itself goes on behind the version in any case.
                var probe = reader
                if selection.version == nil, try probe.isAtVersion(selector) {
                    probe = reader
                    selection.version = try probe.labelledVersion()
                }
                _ = try reader.take(length)
            }
            if selection.version == nil { try reader.unlabelledVersions(of: &selection.head) } else { reader.skipRest() }
            return selection
        }
    }

    private init(head: SecretRecord) { self.head = head }
}

extension ByteReader {
    /// Whether the version that begins here is the one asked for.
    fileprivate mutating func isAtVersion(_ selector: VersionSelector) throws(DecodingFailure) -> Bool {
        if let id = selector.id { return try fieldEquals(id.rawValue, max: StateLimits.versionIDBytesMax) }
        try skipField(max: StateLimits.versionIDBytesMax)
        let label = (selector.label ?? .current).rawValue
        let count = try count(max: StateLimits.totalLabelsPerSecretMax)
        for _ in 0..<count where try fieldEquals(label, max: StateLimits.labelBytesMax) { return true }
        return false
    }
}
