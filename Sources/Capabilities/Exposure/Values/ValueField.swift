internal import Crypto
internal import JSON
internal import Rotation
internal import ValueScanning

/// One text in a stored value: a JSON member at any depth, an item of a StringList, or the whole of any other value.
struct ValueField {
    /// Limits the levels of JSON inside JSON strings, each of which is parsed again.
    private static let embeddingDepthMax = 4
    /// Longer paths are cut, since each field below a long member name has a copy of it.
    private static let pathLengthMax = 200

    /// Like `db.password` or `keys[2]`; empty for a whole value.
    let path: String
    let text: SecretBytes
    /// Whether this is a member with a name such as `host`, or an item of one. Nested members do not inherit this.
    var isConnectionDetail = false
    /// Whether the text is the name of the member at `path`, instead of its value.
    var isName = false

    static func all(in value: SecretBytes, isStringList: Bool = false) -> [ValueField] {
        guard isStringList else { return fields(in: value, at: "", embeddingDepth: 0) }
        return value.split { $0 == UInt8(ascii: ",") }.enumerated().map { ValueField(path: "[\($0)]", text: $1) }
    }

    private static func fields(
        in text: SecretBytes, at path: String, isConnectionDetail: Bool = false, embeddingDepth: Int
    ) -> [ValueField] {
        var limits = JSONLimits()
        limits.values = text.count
        let trimmed = text.trimmed
        guard embeddingDepth < embeddingDepthMax,
            trimmed.withUnsafeBytes({ $0.first == UInt8(ascii: "{") || $0.first == UInt8(ascii: "[") }),
            let json = try? JSONReader.readSecret(trimmed.bytes, limits: limits)
        else { return [ValueField(path: path, text: text, isConnectionDetail: isConnectionDetail)] }
        return fields(in: json, at: path, embeddingDepth: embeddingDepth + 1)
    }

    private static func fields(
        in json: JSONValue, at path: String, isConnectionDetail: Bool = false, embeddingDepth: Int
    ) -> [ValueField] {
        switch json {
        case .secret(let text):
            return fields(in: text, at: path, isConnectionDetail: isConnectionDetail, embeddingDepth: embeddingDepth)
        case .number(let number):
            let text = SecretBytes(utf8: number.text)
            return [ValueField(path: path, text: text, isConnectionDetail: isConnectionDetail)]
        case .array(let items):
            return items.enumerated().flatMap {
                fields(
                    in: $1, at: "\(path)[\($0)]", isConnectionDetail: isConnectionDetail, embeddingDepth: embeddingDepth
                )
            }
        case .object(let members):
            return members.flatMap { member in
                let fullPath = path.isEmpty ? member.name : "\(path).\(member.name)"
                let memberPath = String(fullPath.unicodeScalars.prefix(pathLengthMax))
                let name = ValueField(path: memberPath, text: SecretBytes(utf8: member.name), isName: true)
                return [name]
                    + fields(
                        in: member.value, at: memberPath,
                        isConnectionDetail: DatabaseSecret.connectionMembers.contains(member.name),
                        embeddingDepth: embeddingDepth)
            }
        case .null, .bool, .string: return []
        }
    }
}
