package import ByteCodec

/// Encodes seals for keyring files, the log and the state: name, kind, kind-specific fields, recipient.
extension ByteWriter {
    package mutating func write(_ seal: Seal) {
        write(seal.label)
        write(field: seal.recipient.bytes)
    }

    mutating func write(_ label: SealLabel) {
        write(label.name)
        write(label.kind)
        switch label.source {
        case .file(let path): write(optional: path) { $0.write($1) }
        case .credential(let name): write(name)
        case .shares(let set):
            write(set.threshold)
            write(list: set.hashes) { $0.write(field: $1) }
        case .kms(let key, let ciphertext):
            for text in [key.endpoint, key.region, key.keyID] { write(text) }
            for path in [key.credentialsFile, key.authoritiesFile] { write(optional: path) { $0.write($1) } }
            write(field: ciphertext)
        case .tpm(let key, let peer):
            write(key)
            write(peer)
        }
    }
}

extension ByteReader {
    package mutating func seal() throws(DecodingFailure) -> Seal {
        Seal(try sealLabel(), recipient: SealRecipient(bytes: try field()))
    }

    mutating func sealLabel() throws(DecodingFailure) -> SealLabel {
        SealLabel(name: try text(), source: try sealSource())
    }

    private mutating func sealSource() throws(DecodingFailure) -> SealLabel.Source {
        switch try text() {
        case "file": return .file(path: try path())
        case "credential": return .credential(name: try text())
        case "shares":
            return .shares(
                ShareSet(
                    threshold: try number(), hashes: try list { reader throws(DecodingFailure) in try reader.field() }))
        case "kms":
            let key = ExternalKey(
                endpoint: try text(), region: try text(), keyID: try text(), credentialsFile: try path(),
                authoritiesFile: try path())
            return .kms(key, ciphertext: try field())
        case "tpm": return .tpm(key: try text(), peer: try text())
        default: throw .unknownValue
        }
    }

    private mutating func path() throws(DecodingFailure) -> String? {
        try optional { reader throws(DecodingFailure) in try reader.text() }
    }
}
