internal import CommandLine
package import Crypto
internal import Encodings
internal import JSON

/// Reads a YAML or JSON file of secrets into one representation, so that the same code imports and checks both.
///
/// A YAML scalar becomes the text that was written, unless it is an unquoted null, or has a type inside JSON.
struct SecretDocuments {
    /// The depth from which scalars are stored inside JSON, and so can have a type. The root's members have depth 1.
    var jsonDepth = Int.max
    /// The keys below which values are imported; nil for the whole document.
    var importedFields: [String]?

    /// - Returns: The documents that are not empty, with aliases and merge keys expanded.
    func read(_ text: SecretBytes, doubts: inout Doubts) throws(InvalidValue) -> [JSONValue] {
        // JSON goes first, because libyaml refuses some of it, such as escaped surrogate pairs.
        if let root = try? JSONSecrets.parse(text) { return [root] }
        return try YAMLReader.readSecretDocuments(text).filter { !$0.isNull }.map { root throws(InvalidValue) in
            YAMLSyntaxCheck.check(root, below: importedFields, doubts: &doubts)
            return try convert(root, path: [])
        }
    }

    /// Reads a file of one mapping, in which each member is a secret.
    func readMapping(_ text: SecretBytes, doubts: inout Doubts) throws(InvalidValue) -> [JSONMember] {
        let documents = try read(text, doubts: &doubts)
        guard documents.count <= 1 else {
            throw InvalidValue("has \(documents.count) YAML documents; import each by itself, with its own --prefix")
        }
        guard case .object(let members)? = documents.first else {
            throw InvalidValue("does not hold a YAML mapping of names and values, like 'prod/db: ...'")
        }
        return members
    }

    private func convert(_ value: YAMLValue, path: [String]) throws(InvalidValue) -> JSONValue {
        switch value {
        case .scalar(let scalar):
            if scalar.tag == nil ? value.isNull : scalar.standardTag == "null" { return .null }
            let isInJSON = path.count >= jsonDepth
            if isInJSON, let typed = scalar.typedValue { return typed }
            return .secret(try bytes(of: scalar, mayBeBinary: path.count == 1 && !isInJSON))
        case .sequence(let items):
            return .array(
                try items.indices.map { index throws(InvalidValue) in
                    try convert(items[index], path: path + [String(index)])
                })
        case .mapping(let pairs):
            return .object(try members(of: pairs, path: path))
        }
    }

    private func members(of pairs: [(key: YAMLValue, value: YAMLValue)], path: [String]) throws(InvalidValue)
        -> [JSONMember]
    {
        try pairs.map { pair throws(InvalidValue) in
            guard case .scalar(let key) = pair.key else {
                throw InvalidValue(
                    "has a list or mapping as a key, as a template with {{ }} has; render it, or put the value in quotes"
                )
            }
            let name = try bytes(of: key, mayBeBinary: false).unwipedString
            return JSONMember(name: name, value: try convert(pair.value, path: path + [name]))
        }
    }

    /// - Parameter mayBeBinary: False for a value that will be part of JSON, which holds only text.
    private func bytes(of scalar: YAMLValue.Scalar, mayBeBinary: Bool) throws(InvalidValue) -> SecretBytes {
        // `EncryptedText` recognises the value that follows Ansible's tag.
        guard let tag = scalar.tag, tag != "!vault" else { return scalar.bytes }
        // The message omits the tag, which may be a password that begins with an exclamation mark.
        guard let name = scalar.standardTag else {
            throw InvalidValue(
                "has a tag (!) in line \(scalar.line) that only another tool can resolve; write the value itself, in quotes"
            )
        }
        guard name == "binary" else { return scalar.bytes }
        guard let bytes = Base64.decodeWrapped(scalar.bytes) else {
            throw InvalidValue("has a !!binary value in line \(scalar.line) that is not Base64; correct it")
        }
        guard mayBeBinary || bytes.isUTF8 else {
            throw InvalidValue(
                "has binary data in line \(scalar.line), which JSON cannot hold; "
                    + "import it from the top level without --secret, or remove !!binary"
            )
        }
        return bytes
    }
}

extension Base64 {
    /// Decodes Base64 that may be broken into lines.
    static func decodeWrapped(_ text: SecretBytes) -> SecretBytes? {
        text.withUnsafeBytes { bytes in
            let digits = bytes.lazy.filter { !Unicode.Scalar($0).isOne(of: " \r\n") }
            return decode(SecretBytes(count: digits.count) { $0.copyBytes(from: digits) })
        }
    }
}

extension SecretBytes {
    package var isUTF8: Bool {
        withUnsafeBytes {
            !transcode($0.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true, into: { _ in })
        }
    }
}

extension JSONValue {
    /// A string of a secret document that is known to be no secret, such as a name. The copy is not wiped.
    var publicText: String? { if case .secret(let text) = self { text.unwipedString } else { nil } }
}
