internal import ByteCodec
internal import State

/// Recreates a deleted parameter, or gives an existing one a new version and other labels, in a single log entry.
struct ParameterRestore: Equatable, Sendable {
    let id: ParameterID
    /// The ``ParameterRecord/changeIndex`` that the parameter must have; nil if it must not exist.
    var expectedChangeIndex: UInt64?
    /// In ascending order. An existing parameter takes at most its next version. For a new parameter, versions that are
    /// missing here, or whose KMS key is deleted, are stored as lost.
    var versions: [ParameterVersion]
    /// Replaces all labels.
    var labels: [ParameterLabel]
    /// Used only when the parameter is created.
    var tags: [Tag]

    func write(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(optional: expectedChangeIndex) { $0.write($1) }
        bytes.write(list: versions) { $0.write($1) }
        bytes.write(labels: labels)
        bytes.write(list: tags) { $0.write($1) }
    }
}

extension ParameterRestore {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            id: try reader.parameterID(), expectedChangeIndex: try reader.flag() ? try reader.number(UInt64.self) : nil,
            versions: try reader.list(max: Int(ParameterRecord.versionsMax)) { reader throws(DecodingFailure) in
                try reader.parameterVersion()
            }, labels: try reader.parameterLabels(), tags: try reader.parameterTags())
    }
}
