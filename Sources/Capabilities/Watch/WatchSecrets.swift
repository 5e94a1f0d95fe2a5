internal import API
internal import AuditRecords
internal import JSON
internal import NIOCore
internal import ParameterStore
internal import Policies
internal import Secrets
internal import State

/// Waits for changes to secrets and parameters, and reports those that the caller may read: see
/// docs/reference/watch-api.md.
enum WatchSecrets: Operation {
    static let name = "WatchSecrets"
    static let cost = CostClass.watch
    /// The call reveals nothing that the caller could not learn by polling, so it needs no Allow of its own.
    static let isSelfAuthorizing = true
    static let isAuditedAsRead = true

    struct Input: InputStructure {
        let secretIDs: [String]
        let prefixes: [String]
        let parameterNames: [String]
        let parameterPaths: [String]
        let cursor: String?
        let waitSeconds: Int64

        init(reading members: inout Members) {
            secretIDs =
                members.optional("SecretIds", StringListShape(count: 0...1_000, element: StringShape(1...2_048))) ?? []
            prefixes =
                members.optional(
                    "Prefixes", StringListShape(count: 0...100, element: StringShape(0...StateLimits.nameBytesMax)))
                ?? []
            parameterNames =
                members.optional("ParameterNames", StringListShape(count: 0...1_000, element: StringShape(1...2_048)))
                ?? []
            parameterPaths =
                members.optional("ParameterPaths", StringListShape(count: 0...100, element: StringShape(1...2_048)))
                ?? []
            cursor = members.optional("Cursor", StringShape(1...256))
            waitSeconds = members.optional("WaitSeconds", IntegerShape(range: 0...300)) ?? 20
        }
    }

    struct Output: OutputStructure {
        let changes: VisibleChanges
        let cursor: String
        let scope: ARNScope

        func write(to json: inout JSONWriter) {
            json.member("Changes", objects: changes.secrets.map(Change.init))
            if !changes.parameters.isEmpty {
                json.array("ParameterChanges", changes.parameters) { json, parameter in
                    json.object { parameter.write(to: &$0, in: scope) }
                }
            }
            json.member("Cursor", cursor)
            if changes.mustReadAgain { json.member("ReadAgain", true) }
        }
    }

    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool {
        answer.readableBytesView.starts(with: #"{"Changes":[],"Cursor""#.utf8)
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let watchSet = try makeWatchSet(input, call)
        let cursor = input.cursor
        let waitSeconds = input.waitSeconds
        return try call.whenCurrent().flatMap { call throws(APIError) in
            guard try call.store.runQuery({ try $0.level() }) >= .v0_9 else {
                throw APIError(
                    .unknownOperation,
                    "WatchSecrets works once every node of the cluster runs release 0.9 or later. Poll until then.")
            }
            _ = try currentPermissions(of: call)
            let cursorCodec = WatchCursorCodec(
                of: call.account, history: try call.store.runQuery(LogHistory.currentID), call.services.pageTokens)
            // After the read barrier, this node has applied every index that a cursor of this history can refer to.
            let appliedIndex = call.services.state.applier.appliedIndex
            let scope = call.services.scope
            guard let cursor, let position = try cursorCodec.index(of: cursor, now: call.now), position <= appliedIndex
            else {
                let changes = VisibleChanges(position: appliedIndex, mustReadAgain: true)
                return .now(
                    Output(changes: changes, cursor: cursorCodec.cursor(at: appliedIndex, now: call.now), scope: scope))
            }
            // Stop waiting when the session expires; the client then calls again with its next session.
            let wait = TimeAmount.milliseconds(min(waitSeconds * 1_000, call.sessionMillisecondsLeft ?? .max))
            return try Watcher(call, watchSet, after: position, acknowledgedIndex: appliedIndex).run(for: wait).map {
                visibleChanges in
                let call = call.withCurrentTime()
                call.state.audit?.add { fields in
                    for secret in visibleChanges.secrets { fields.add(secret: secret.arn) }
                    for parameter in visibleChanges.parameters { fields.add(.resource, parameter.id.arn(in: scope)) }
                }
                return Output(
                    changes: visibleChanges, cursor: cursorCodec.cursor(at: visibleChanges.position, now: call.now),
                    scope: scope)
            }
        }
    }

    /// Returns the caller's current permissions.
    ///
    /// - Throws: UnrecognizedClientException if the caller no longer exists; AccessDeniedException if a policy denies
    ///   the call itself.
    static func currentPermissions(of call: Call) throws(APIError) -> CallerPermissions {
        let permissions = try call.services.authorizer.permissions(of: call)
        let action = Action(call.endpoint.action)
        let check = try AccessCheck(call, permissions, on: .any) { _ in nil }
        if try check.isDenied(action) { try check.require(action) }
        return permissions
    }

    private static func makeWatchSet(_ input: Input, _ call: Call) throws(APIError) -> WatchSet {
        guard ![input.secretIDs, input.prefixes, input.parameterNames, input.parameterPaths].allSatisfy(\.isEmpty)
        else {
            throw APIError(
                .invalidParameter,
                "Give at least one entry in SecretIds or Prefixes, or in ParameterNames or ParameterPaths. The empty prefix stands for all secrets."
            )
        }
        guard input.prefixes.allSatisfy({ $0.isEmpty || SecretName($0) != nil }) else { throw .invalidName }
        var addresses: [SecretAddress] = []
        for id in input.secretIDs {
            guard let address = try call.target(id).address else {
                throw APIError(
                    .invalidParameter,
                    "SecretIds has an ARN of another region. Watch that secret there, or watch its replica by name.")
            }
            addresses.append(address)
        }
        let parameterIDs = input.parameterNames.compactMap { ParameterID(watched: $0, call) }
        let paths = input.parameterPaths.compactMap(ParameterPath.init)
        guard parameterIDs.count == input.parameterNames.count else {
            throw APIError(
                .invalidParameter,
                "ParameterNames takes names and ARNs of this account's parameters, without a version or label. Watch a secret by SecretIds."
            )
        }
        guard paths.count == input.parameterPaths.count else {
            throw APIError(
                .invalidParameter,
                "ParameterPaths takes paths such as /prod/app, or / for all parameters. Watch secrets by Prefixes.")
        }
        return WatchSet(
            WatchedSecrets(addresses, prefixes: input.prefixes, in: call.account),
            WatchedParameters(parameterIDs, paths: paths, in: call.account))
    }
}

private struct Change: OutputStructure {
    let secret: ChangedSecret

    func write(to json: inout JSONWriter) {
        json.member("ARN", secret.arn.description)
        json.member("Name", secret.arn.name.rawValue)
        json.member("ChangedDate", secret.changedAt)
        guard !secret.isDeleted else { return json.member("Deleted", true) }
        json.member("VersionId", ifPresent: secret.versions.first { $0.labels.contains(.current) }?.id.rawValue)
        json.object("VersionIdsToStages") { json in
            for version in secret.versions {
                json.name(version.id.rawValue)
                json.beginArray()
                for label in version.labels { json.string(label.rawValue) }
                json.endArray()
            }
        }
    }
}
