internal import CommandLine
internal import Encodings
internal import Replicas
internal import State

/// What an operator's command would do to the clients that a region serves in place of another (regions.md R38).
struct StandInPlan: Codable, Sendable {
    struct StandIn: Codable, Sendable {
        /// The region that the clients sign for.
        var region: String
        /// The region that answers them.
        var servedBy: String
        var hasTakenOver: Bool
        /// The calls that would be refused, worded to follow "would refuse".
        var refusedCalls: String
        var clients: [Client]

        var sentence: String {
            "\(servedBy) \(hasTakenOver ? "has taken over from" : "serves the clients of") \(region), "
                + "and would refuse \(refusedCalls)"
        }
    }

    struct Client: Codable, Sendable {
        var caller: String
        var address: String?
        var lastCall: String

        init(_ client: FailoverClient) {
            caller = client.arn
            address = client.address.isEmpty ? nil : client.address
            lastCall = UTCTime(millisecondsSince1970: client.lastCallAt.millisecondsSince1970).text
        }
    }

    /// Empty if no client would be refused.
    var standIns: [StandIn] = []
    /// The region whose lost cluster `region add` would replace.
    var replaces: String?
    /// What else to know or do, in whole sentences.
    var notes: [String] = []
    /// Why the plan may lack clients; nil if it is complete.
    var warnings: [String]?
    /// The error with which the command would fail.
    var failure: String?

    /// What the operator types to confirm; nil if the plan needs no consent.
    var confirmationWord: String? { replaces ?? standIns.first?.region }

    var text: String {
        let replacement = replaces.map { "The new cluster would replace the lost cluster of region \($0).\n" }
        let parts = [replacement].compactMap(\.self) + standIns.map(Self.text)
        guard !parts.isEmpty else {
            let clients = warnings == nil ? "of another region" : "that this region knows of"
            return "No client \(clients) would be refused. Nothing was changed.\n"
        }
        return parts.joined() + notes.map { $0 + "\n" }.joined()
    }

    private static func text(of standIn: StandIn) -> String {
        let rows = standIn.clients.map { [$0.caller.asOneLine, $0.address ?? "-", $0.lastCall] }
        let clients =
            switch rows.count {
            case 0: "None has called in the last 24 hours, but a program may read only when it starts.\n"
            case ..<FailoverClients.countMax: TextTable.text(["CLIENT", "ADDRESS", "LAST CALL"], rows)
            default: TextTable.text(["CLIENT", "ADDRESS", "LAST CALL"], rows) + "There may be more.\n"
            }
        return "Clients would be refused: \(standIn.sentence).\n" + clients
    }

    /// Refuses a request that lacks the operator's consent.
    func require(consent: Bool?) throws(CommandFailure) {
        guard consent != true, let standIn = standIns.first else { return }
        throw CommandFailure(
            "nothing was changed: clients would be refused, since \(standIn.sentence); "
                + "run the command again, which lists them and asks")
    }
}
