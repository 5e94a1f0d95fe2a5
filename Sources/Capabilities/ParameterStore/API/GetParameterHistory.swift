internal import API
internal import Crypto
internal import JSON
internal import NIOCore
internal import Policies
internal import State

/// Returns the retained versions of a parameter, oldest first.
enum GetParameterHistory: ReadOperation {
    static let name = "GetParameterHistory"

    struct Input: InputStructure {
        let name: String
        let decrypts: Bool
        let limit: Int
        let token: String?

        init(reading members: inout Members) {
            name = members.required("Name", ParameterShapes.name)
            decrypts = members.flag("WithDecryption")
            limit = Int(members.optional("MaxResults", IntegerShape(range: 1...50)) ?? 50)
            token = members.optional("NextToken", ParameterShapes.token)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try RequestedParameter(input.name, .nameOrARN).id(call))
    }
    static func itemID(of input: Input) -> String? { input.name.trimmingSpaces }
    static func resourceKey(of input: Input, _ call: Call) -> ResourceKey? { call.parameterIDs.first?.resource }

    static func read(_ input: Input, _ call: Call, _ permissions: CallerPermissions) throws(APIError) -> ByteBuffer {
        let reader = ParameterReader(call, permissions)
        let id = try RequestedParameter(input.name, .nameOrARN).id(call)
        let arn = id.arn(in: call.services.scope)
        let (record, versions, scope, primaryRegion) = try reader.query(id, arn, for: .getParameterHistory) {
            record, txn in
            guard let record else {
                throw APIError.parameterNotFound
            }
            // The scope includes the parameter's internal number, so that a token is not valid for a later parameter
            // with the same name.
            let scope = [arn, String(record.parameterNumber)]
            let cursor = try call.cursor(in: input.token, scope).flatMap { Int64($0) } ?? 0
            var versions: [ParameterVersion] = []
            for number in record.retainedVersions.drop(while: { $0 <= cursor }).prefix(input.limit) {
                if let version = try call.store.parameters.version(number, of: record, in: txn) {
                    versions.append(version)
                }
            }
            return (record, versions, scope, try reader.primaryRegion(of: record, decrypts: input.decrypts, in: txn))
        }
        var entries: [(version: ParameterVersion, value: SecretBytes)] = []
        for version in versions {
            let value = try reader.readValue(
                version, of: record, arn: arn, primaryRegion: primaryRegion, decrypts: input.decrypts)
            entries.append((version, value))
        }
        let cursor = versions.last.flatMap { $0.number < record.currentVersion.number ? String($0.number) : nil }

        var json = JSONWriter(capacity: entries.reduce(512) { $0 + 512 + $1.value.count })
        json.object { json in
            json.member("NextToken", ifPresent: call.pageToken(for: cursor, scope))
            json.array("Parameters", entries) { json, entry in
                json.object {
                    $0.metadataMembers(describing: entry.version, of: id.name)
                    $0.list("Labels", record.labels(of: entry.version.number))
                    $0.member("Value", secretText: entry.value)
                }
            }
        }
        return json.finish()
    }
}
