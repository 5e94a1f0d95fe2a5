package import API
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Encodings
internal import JSON
internal import NIOCore
internal import Requests
internal import State

extension Service {
    /// Returns a part of the service `conclave`, with one operation for each admin query.
    package static func adminQueries(_ queries: any AdminQuery.Type...) -> Service {
        Service(
            name: "conclave", format: .json(targetPrefix: "Conclave."), operations: queries.map { $0.operation },
            writeMode: .afterBarrier,
            recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: [AdminQueryContext.self])
    }
}

extension AdminQuery {
    fileprivate static var operation: any Operation.Type { AdminQueryOperation<Self>.self }
}

/// Exposes an ``AdminQuery`` as an API operation, which is authorized, audited and limited by its cost class.
private enum AdminQueryOperation<Query: AdminQuery>: Operation {
    static var name: String { Query.name }
    static var isReadOnly: Bool { !Query.requiresQuorum }
    static var worksOnOutdatedData: Bool { true }
    static var isAuditedAsRead: Bool { true }
    static var cost: CostClass { Query.cost }

    private static var tokenName: String { "next_token" }
    private static var inputByteCountMax: Int { 16 << 10 }

    struct Input: InputStructure {
        /// The input's members, except for the page token and null values.
        let members: [JSONMember]
        let token: String?

        init(reading reader: inout Members) {
            token = reader.optional(tokenName, StringShape(1...65_536))
            members = reader.all.filter { $0.name != tokenName && reader.isPresent($0.name) }.sorted {
                $0.name < $1.name
            }
        }

        /// Cuts tokens, since a query may split or respell its input before an error quotes it.
        func json(cursor: String? = nil) -> String {
            JSONWriter.text { json in
                for member in members + (cursor.map { [JSONMember(name: tokenName, value: .string($0))] } ?? []) {
                    json.name(member.name)
                    member.value.write(to: &json)
                }
            }.redactingTokens
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        let json = input.json()
        guard json.utf8.count <= inputByteCountMax else {
            throw APIError(.validation, "The input is longer than \(inputByteCountMax) bytes.")
        }
        _ = try decodeQuery(in: json, requiringMembers: input.members.map(\.name))
        if !input.members.isEmpty { call.state.audit?.add { $0.add(.parameters, json) } }
        return .any
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<[UInt8]> {
        let context = call.services.state.component(AdminQueryContext.self)
        let tokens = call.services.pageTokens
        let scope = call.pageScope([input.json()])
        let cursor = try input.token.map { token throws(APIError) in
            try tokens.hiddenCursor(in: token, scope, now: call.now)
        }
        let query = try decodeQuery(in: input.json(cursor: cursor), requiringMembers: [])
        return try call.read { try $0.clusterAccount() }.flatMap { clusterAccount in
            let answer = call.eventLoop.makeFutureWithTask {
                let answer = try await Self.answer(
                    query, for: Viewer(call: call, canSeeCluster: clusterAccount == call.account), on: context.node)
                guard var page = answer as? any PagedAnswer & Encodable else { return JSONText.bytes(answer) }
                page.nextToken = page.nextToken.map { tokens.token(hiding: $0, scope, now: call.now) }
                return JSONText.bytes(page)
            }
            return .later(answer)
        }
    }

    static func encode(_ output: [UInt8], _ call: Call) -> ByteBuffer { ByteBuffer(bytes: output) }

    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool {
        let ending = #""waiting":true}"#.utf8
        return answer.readableBytesView.suffix(ending.count).elementsEqual(ending)
    }

    private static func answer(_ query: Query, for viewer: Viewer, on node: NodeContext) async throws -> Query.Answer {
        do {
            return try await query.answer(for: viewer, on: node)
        } catch let error as CommandFailure {
            throw APIError(.invalidRequest, error.description)
        } catch let failure as ProposalFailure {
            throw APIError(.serviceUnavailable, "\(failure)")
        }
    }

    /// - Parameter names: Members that the query type must recognize. Silently ignoring a filter would give a wrong
    ///   answer.
    private static func decodeQuery(in json: String, requiringMembers names: [String]) throws(APIError) -> Query {
        guard let query = try? JSONText.value(Query.self, from: SecretBytes(copying: Array(json.utf8).span.bytes))
        else {
            throw APIError(.validation, "A member of the input of \(name) is missing, or has the wrong type.")
        }
        let bytes = JSONText.bytes(query)
        let recognizedMembers = try? JSONReader.read(bytes.span.bytes, secretMembers: [])
        if let unknownName = names.first(where: { recognizedMembers?[$0] == nil }) {
            throw APIError(.validation, "\(name) has no member '\(unknownName.prefix(64))'.")
        }
        return query
    }
}
