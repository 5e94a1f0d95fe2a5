package import ByteCodec
package import State

/// What a primary sends to the replica of a parameter. `Value` is plaintext on the link, and encrypted in the log.
package struct ParameterContent<Value: Sendable>: Sendable {
    /// Identifies a version in every region. The time distinguishes two versions that got the same number on either
    /// side of a promotion or a restore.
    struct VersionStamp: Hashable, Sendable {
        let number: Int64
        let createdAt: Timestamp
    }

    var labels: [ParameterLabel]
    package var tags: [Tag]
    /// All older versions that the primary has.
    var history: [VersionStamp]
    var currentVersion: GenericParameterVersion<Value>
    /// The older versions that the replica has asked for.
    var olderVersions: [GenericParameterVersion<Value>]

    package var versionNumber: Int64 { currentVersion.number }

    /// Estimates the size in bytes. An entry of the history also counts the placeholder row that it may cause.
    package func byteCount(value byteCount: (Value) -> Int) -> Int {
        var counter = ByteCounter()
        var valueByteCount = 0
        write(to: &counter) { _, value in valueByteCount += byteCount(value) + ParameterValue.overheadBytesMax }
        return counter.count + valueByteCount + 96 * history.count
    }

    /// Writes `labels | tags | history | current version | older versions`.
    package func write<Writer: ByteWriter>(to writer: inout Writer, value writeValue: (inout Writer, Value) -> Void) {
        writer.write(labels: labels)
        writer.write(list: tags) { $0.write($1) }
        writer.write(list: history) {
            $0.write($1.number)
            $0.write($1.createdAt)
        }
        writer.write(currentVersion, value: writeValue)
        writer.write(list: olderVersions) { $0.write($1, value: writeValue) }
    }
}

extension ParameterContent: Equatable where Value: Equatable {}

extension ParameterContent {
    package init(from reader: inout ByteReader, value readValue: (inout ByteReader) throws(DecodingFailure) -> Value)
        throws(DecodingFailure)
    {
        let countMax = Int(ParameterRecord.versionsMax)
        labels = try reader.parameterLabels()
        tags = try reader.parameterTags()
        history = try reader.list(max: countMax) { reader throws(DecodingFailure) in
            VersionStamp(number: try reader.number(), createdAt: try reader.timestamp())
        }
        currentVersion = try reader.parameterVersion(value: readValue)
        olderVersions = try reader.list(max: countMax) { reader throws(DecodingFailure) in
            try reader.parameterVersion(value: readValue)
        }
        // The bound leaves room for later versions, whose numbers must not overflow after a promotion.
        guard currentVersion.number < Int64.max / 2 else { throw .limitExceeded }
        let retainedVersions = ParameterRecord.retainedVersions(upTo: currentVersion.number)
        let olderNumbers = history.map(\.number) + olderVersions.map(\.number)
        guard olderNumbers.allSatisfy((retainedVersions.lowerBound..<retainedVersions.upperBound).contains),
            labels.allSatisfy({ retainedVersions.contains($0.version) })
        else { throw .unknownValue }
    }
}

extension ParameterContent<ParameterValue> {
    package func wrappedKeys(of id: ParameterID) -> [WrappedKey] {
        ([currentVersion] + olderVersions).compactMap { $0.value.wrappedKey(of: id) }
    }
}
