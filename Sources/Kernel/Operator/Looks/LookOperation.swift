package import API
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import JSON
internal import NIOCore
internal import Requests
internal import State

extension Service {
    /// A part of the service `conclave`, with one operation for each look.
    package static func looks(_ looks: any Look.Type...) -> Service {
        Service(
            name: "conclave", format: .json(targetPrefix: "Conclave."), operations: looks.map { $0.operation }, writes: .behindBarrier,
            recorded: RecordedParameters(""), secretMembers: [], components: [LookDesk.self])
    }
}

extension Look {
    fileprivate static var operation: any Operation.Type { LookOperation<Self>.self }
}

/// A ``Look`` as the API has it: decided by the authorizer, put on record, and limited by its cost.
private enum LookOperation<Question: Look>: Operation {
    static var name: String { Question.name }
    static var isReadOnly: Bool { !Question.needsMajority }
    static var isRecordedAsRead: Bool { true }
    static var cost: CostClass { Question.cost }

    private static var tokenName: String { "next_token" }
    private static var questionByteCountMax: Int { 16 << 10 }

    struct Input: InputStructure {
        /// Without the token, and without those that are null.
        let members: [JSONMember]
        let token: String?

        init(reading reader: inout Members) {
            token = reader.optional(tokenName, StringShape(1...65_536))
            members = reader.all.filter { $0.name != tokenName && reader.isPresent($0.name) }.sorted { $0.name < $1.name }
        }

        func json(cursor: String? = nil) -> String {
            JSONWriter.text { json in
                for member in members + (cursor.map { [JSONMember(name: tokenName, value: .string($0))] } ?? []) {
                    json.name(member.name)
                    member.value.write(to: &json)
                }
            }
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        let json = input.json()
        guard json.utf8.count <= questionByteCountMax else { throw APIError(.validation, "The input is longer than \(questionByteCountMax) bytes.") }
        _ = try question(in: json, with: input.members.map(\.name))
        if !input.members.isEmpty { call.state.audit?.add { $0.add(.parameters, json) } }
        return .any
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<[UInt8]> {
        let (desk, tokens, scope) = (call.services.state.component(LookDesk.self), call.services.pageTokens, call.pageScope([input.json()]))
        let cursor = try input.token.map { token throws(APIError) in try tokens.hiddenCursor(in: token, scope, now: call.now) }
        let question = try question(in: input.json(cursor: cursor), with: [])
        return try call.read { try $0.clusterAccount() }.flatMap { clusterAccount in
            let answer = call.eventLoop.makeFutureWithTask {
                let answer = try await Self.answer(question, for: Viewer(call: call, seesCluster: clusterAccount == call.account), on: desk.node)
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

    private static func answer(_ question: Question, for viewer: Viewer, on node: NodeContext) async throws -> Question.Answer {
        do {
            return try await question.answer(for: viewer, on: node)
        } catch let error as CommandFailure {
            throw APIError(.invalidRequest, error.description)
        } catch let error as OperatorError {
            throw APIError(.invalidRequest, error.description)
        } catch let failure as ProposalFailure {
            throw APIError(.serviceUnavailable, "\(failure)")
        }
    }

    /// - Parameter names: Members that the look must have. A filter that was ignored would give a wrong answer.
    private static func question(in json: String, with names: [String]) throws(APIError) -> Question {
        guard let question = try? JSONText.value(Question.self, from: SecretBytes(copying: Array(json.utf8).span.bytes)) else {
            throw APIError(.validation, "A member of the input of \(name) is missing, or has the wrong type.")
        }
        let bytes = JSONText.bytes(question)
        let known = try? JSONReader.read(bytes.span.bytes, secretMembers: [])
        if let unknown = names.first(where: { known?[$0] == nil }) { throw APIError(.validation, "\(name) has no member '\(unknown.prefix(64))'.") }
        return question
    }
}
