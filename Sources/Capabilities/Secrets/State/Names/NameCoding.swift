package import ByteCodec
internal import State

/// Binary encoding of names, labels and ARNs in commands, outcomes and rows.
extension ByteWriter {
    package mutating func write(_ secret: SecretReference) {
        write(secret.name)
        write(secret.suffix)
    }

    package mutating func write(_ arn: SecretARN) {
        write(arn.partition)
        write(arn.region)
        write(arn.account)
        write(arn.reference)
    }
}

extension ByteReader {
    /// - Parameter expectedName: If it matches the encoded name, its string is reused to avoid an allocation.
    package mutating func name(expecting expectedName: SecretName? = nil) throws(DecodingFailure) -> SecretName {
        var lookahead = self
        if let expectedName, try lookahead.fieldEquals(expectedName.rawValue, max: StateLimits.nameBytesMax) {
            self = lookahead
            return expectedName
        }
        guard let name = SecretName(try text(max: StateLimits.nameBytesMax)) else { throw .malformedText }
        return name
    }

    package mutating func suffix() throws(DecodingFailure) -> ARNSuffix {
        guard let suffix = ARNSuffix(try text(max: ARNSuffix.characterCount)) else { throw .malformedText }
        return suffix
    }

    mutating func label() throws(DecodingFailure) -> StagingLabel {
        StagingLabel(try text(max: StateLimits.labelBytesMax))
    }

    package mutating func labels(max: Int) throws(DecodingFailure) -> [StagingLabel] {
        var lookahead = self
        if try lookahead.count(max: max) == 1 {
            self = lookahead
            for labels in StagingLabel.builtInSingletonArrays {
                var probe = self
                guard try probe.fieldEquals(labels[0].rawValue, max: StateLimits.labelBytesMax) else { continue }
                self = probe
                return labels
            }
            return [try label()]
        }
        return try list(max: max) { reader throws(DecodingFailure) in try reader.label() }
    }

    package mutating func reference() throws(DecodingFailure) -> SecretReference {
        SecretReference(name: try name(), suffix: try suffix())
    }

    package mutating func arn() throws(DecodingFailure) -> SecretARN {
        let scope = ARNScope(
            partition: try text(max: StateLimits.regionBytesMax), region: try text(max: StateLimits.regionBytesMax))
        return scope.arn(account: try account(), try reference())
    }
}

extension SecretName: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.name() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension SecretReference: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.reference() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension SecretARN: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.arn() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}
