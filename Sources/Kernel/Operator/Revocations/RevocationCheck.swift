package import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// A command's wait for the regions that share its account. Create it before the revocation, which may end the
/// caller's own credentials, and ask it afterwards.
package struct RevocationCheck: Sendable {
    private static let operation = "ConfirmRevocation"
    private static let unknownOperation = "UnknownOperationException"

    private let client: APIClient
    /// Nil if the cluster has not told them.
    private let regions: [String]?

    /// - Throws: Only if no node answers. No refusal may keep the revocation from being made.
    package init(_ client: APIClient) async throws {
        self.client = client
        do throws(ClientFailure) {
            let answer = try await client.call(Self.operation, of: "Conclave", isIdempotent: true) {
                $0.member("ListOnly", true)
            }
            regions =
                answer.code == Self.unknownOperation
                ? await Self.pairedRegions(client) : try answer.successBody().list("Regions").compactMap(\.text)
        } catch {
            guard !error.isRetryable || error.busy != nil else { throw error }
            regions = nil
        }
    }

    /// For a command that knows the paired regions already.
    package init(_ client: APIClient, regions: [String]) {
        self.client = client
        self.regions = regions
    }

    /// Waits briefly until the regions have the account as it is now.
    ///
    /// - Parameter accessKey: See ``RevocationQuery/accessKey``.
    /// - Parameter offboardedNames: See ``RevocationQuery/offboardedNames``. Needs `conclave:DescribePerson`.
    package func confirmation(accessKey: String? = nil, offboardedNames: [String]? = nil) async -> RegionConfirmation {
        await ask(isAboutSessions: offboardedNames != nil) { json in
            json.member("AccessKeyId", ifPresent: accessKey)
            if let offboardedNames { json.array("OffboardedNames", offboardedNames) { $0.string($1) } }
        }
    }

    /// Like ``confirmation(accessKey:offboardedNames:)``, for a command that fails if its grant does not exist.
    ///
    /// - Parameter grant: Names the grant, in the same way on each run.
    /// - Parameter isRemoved: Whether this run has removed it.
    package func confirmation(ofGrant grant: String, isRemoved: Bool) async -> RegionConfirmation {
        await ask { $0.member(isRemoved ? "RemovedGrant" : "MissingGrant", grant) }
    }

    private func ask(isAboutSessions: Bool = false, _ write: (inout JSONWriter) -> Void) async -> RegionConfirmation {
        guard regions != [] else { return RegionConfirmation() }
        do {
            let response = try await client.call(Self.operation, of: "Conclave", isIdempotent: true, write)
            guard response.code != Self.unknownOperation else {
                return RegionConfirmation(olderNodeWith: regions, isAboutSessions: isAboutSessions)
            }
            let answer = try client.successBody(of: response, to: Self.operation)
            guard let confirmation = RegionConfirmation(answer) else { throw CommandFailure("the answer is not valid") }
            return confirmation
        } catch {
            return RegionConfirmation(failure: error, regions: regions)
        }
    }

    /// A node of release 0.13.0 confirms nothing, but can tell that it has no other region.
    private static func pairedRegions(_ client: APIClient) async -> [String]? {
        let answer = try? await client.call("ListRegions", of: "Conclave", isIdempotent: true) { _ in }.successBody()
        guard case .array(let rows)? = answer?["regions"] else { return nil }
        return rows.map { $0["region"]?.text ?? "" }
    }
}

extension QueryTransport {
    /// Waits briefly until the regions have the accounts as they are now, and checks that they have nothing left of an
    /// offboarded person.
    ///
    /// - Parameter regions: The paired regions.
    package func confirmOffboarding(of names: [String], in regions: [String]) async -> RegionConfirmation {
        switch self {
        case .adminSocket(let node):
            node.confirmation(of: ConfirmRevocationRequest(offboardedNames: names), in: regions)
        case .api(let client): await RevocationCheck(client, regions: regions).confirmation(offboardedNames: names)
        }
    }
}

extension AdminClient {
    /// - Parameter regions: The paired regions; nil if they are unknown.
    package func confirmation<Request: AdminRequest>(of request: Request, in regions: [String]?) -> RegionConfirmation
    where Request.Answer == RegionConfirmation {
        guard regions != [] else { return RegionConfirmation() }
        do { return try send(request) } catch { return RegionConfirmation(failure: error, regions: regions) }
    }
}

extension LocalNodeOptions {
    /// Like ``printSuccess(_:)``, for a revocation in an account: it first waits briefly for the regions that share it.
    ///
    /// - Parameter accessKey: See ``RevocationQuery/accessKey``.
    package func printRevocation(_ message: String, in account: String, accessKey: String? = nil) throws {
        let regions = try adminClient.confirmation(
            of: ConfirmRevocationRequest(account: account, accessKey: accessKey), in: nil)
        try CommandReport(
            regions.adding(to: Done()), verbatim: ColouredText("\(message)\n\(regions.text)"), failure: regions.failure
        ).print(as: format)
    }

    private struct Done: Encodable {
        let done = true
    }
}
