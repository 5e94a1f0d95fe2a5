internal import Gateway
internal import JSON
internal import NIOCore
internal import OpenSSL

/// Reads a JSON object, each member a secret. A text is the value itself; of anything else, the value is its JSON.
enum JSONSecrets {
    /// - Parameter prefix: What the names of the secrets begin with.
    /// - Throws: ``Objection`` to the whole text.
    static func read(_ text: SecretBytes, prefix: String = "") throws(Objection) -> [ImportItem] {
        var limits = JSONLimits()
        limits.values = 1_000_000
        let root: JSONValue
        do throws(JSONError) { root = try JSONReader.readSecret(text.bytes, limits: limits) } catch {
            let line = text.withUnsafeBytes { $0.line(at: error.position) }
            throw Objection("is not valid JSON: line \(line): \(error.reason.rawValue)")
        }
        guard case .object(let members) = root else {
            throw Objection(#"does not hold one JSON object of names and values, like {"prod/db": "..."}"#)
        }
        return members.map { ImportItem(name: prefix + $0.name, value: value($0.value)) }
    }

    static func value(_ json: JSONValue) -> Result<SecretValue, Objection> {
        switch json {
        case .secret(let text): return .success(SecretValue(isText: true, bytes: text))
        case .null: return .failure(Objection("is null, and no value"))
        default:
            var writer = JSONWriter()
            json.write(to: &writer)
            let text = writer.finish()
            defer { text.wipe() }
            return .success(SecretValue(isText: true, bytes: SecretBytes(copying: text.readableBytesSpan)))
        }
    }
}

extension JSONValue {
    func write(to json: inout JSONWriter) {
        switch self {
        case .null: json.null()
        case .bool(let flag): json.bool(flag)
        case .number(let number): json.number(number)
        case .string(let text): json.string(text)
        case .secret(let text): json.string(text)
        case .array(let elements):
            json.beginArray()
            for element in elements { element.write(to: &json) }
            json.endArray()
        case .object(let members):
            json.beginObject()
            for member in members {
                json.name(member.name)
                member.value.write(to: &json)
            }
            json.endObject()
        }
    }
}
