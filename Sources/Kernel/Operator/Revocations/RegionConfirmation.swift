package import CommandLine
package import JSON

/// Which of the regions that share an account have confirmed a revocation. Empty if there are none.
package struct RegionConfirmation: Codable, Sendable {
    package struct Unconfirmed: Codable, Sendable {
        /// Nil if the cluster has not said which regions share the account.
        package let region: String?
        /// A clause without a full stop.
        let reason: String
        /// Whole sentences.
        let advice: String

        package init(region: String?, reason: String, advice: String) {
            self.region = region
            self.reason = reason
            self.advice = advice
        }
    }

    package var confirmed: [String] = []
    package var unconfirmed: [Unconfirmed] = []
    /// How many sessions the other regions have ended.
    package var endedSessions = 0
    /// Whether nothing was left to revoke because an earlier run, which a region had not confirmed, has done it.
    package var isRepeat = false

    var isEmpty: Bool { confirmed.isEmpty && unconfirmed.isEmpty }

    package init() {}

    /// Stands for a question that got no answer, which confirms nothing.
    ///
    /// - Parameter regions: Nil if they are unknown.
    package init(failure: any Error, regions: [String]? = nil) {
        unconfirmed = (regions?.map(Optional.some) ?? [nil]).map {
            Unconfirmed(
                region: $0, reason: "the question failed (\(failure))",
                advice: "Repeat this command, with other credentials if it has ended yours.")
        }
    }

    /// Stands for a node of release 0.13.0, which cannot ask the regions. Repeating the command does not help there.
    ///
    /// - Parameter regions: Nil if they are unknown.
    package init(olderNodeWith regions: [String]?, isAboutSessions: Bool) {
        let check =
            isAboutSessions
            ? "Run this command there too." : "It has the change once 'conclave region list' shows 0 under WAITING."
        unconfirmed = (regions?.map(Optional.some) ?? [nil]).map {
            Unconfirmed(
                region: $0, reason: "this cluster runs an older release, which cannot ask it",
                advice: check + ($0 == nil ? " If there is no other region, nothing is left to do." : ""))
        }
    }

    /// Makes the exit status 1 while a region has not confirmed.
    package var failure: CommandFailure? {
        guard !unconfirmed.isEmpty else { return nil }
        return CommandFailure("this is done here, but the access may still work in another region." + unconfirmedLines)
    }

    /// The failure of a command that has found no grant. Without an audit trail, a repeat looks like that too.
    package func failure(ofMissingGrant message: String) -> CommandFailure {
        guard !isEmpty else { return CommandFailure(message) }
        let result =
            unconfirmed.isEmpty
            ? "that holds in \(confirmed.listed()) too." : "it may still work in another region." + unconfirmedLines
        return CommandFailure("\(message).\nIf an earlier run has removed the grant, \(result)")
    }

    private var unconfirmedLines: String {
        unconfirmed.map {
            let name = $0.region.map { "Region \($0)" } ?? "Any other region"
            return "\n  " + "\(name) has not confirmed: \($0.reason). \($0.advice)".asOneLine
        }.joined()
    }

    /// A line for the command's text; empty if no region has confirmed.
    package var text: String { confirmed.isEmpty ? "" : "Confirmed by \(confirmed.listed()).\n" }

    /// Returns a command's result for JSON, with the regions as further members if there are any.
    package func adding(to result: some Encodable) -> some Encodable { Report(result: result, confirmation: self) }

    private struct Report<Result: Encodable>: Encodable {
        private enum CodingKeys: CodingKey { case confirmedRegions, unconfirmedRegions }

        let result: Result
        let confirmation: RegionConfirmation

        func encode(to encoder: any Encoder) throws {
            try result.encode(to: encoder)
            guard !confirmation.isEmpty else { return }
            var members = encoder.container(keyedBy: CodingKeys.self)
            try members.encode(confirmation.confirmed, forKey: .confirmedRegions)
            try members.encode(confirmation.unconfirmed, forKey: .unconfirmedRegions)
        }
    }
}

extension RegionConfirmation {
    /// Reads the members of an API answer. Returns nil if the node's release lacks them.
    package init?(_ answer: JSONValue) {
        guard case .array(let regions)? = answer["UnconfirmedRegions"] else { return nil }
        self.init()
        confirmed = answer.list("ConfirmedRegions").compactMap(\.text)
        unconfirmed = regions.map {
            Unconfirmed(region: $0["Region"]?.text, reason: $0["Reason"]?.text ?? "", advice: $0["Advice"]?.text ?? "")
        }
        endedSessions = answer["EndedSessionsInOtherRegions"]?.integer(in: 0...Int.max) ?? 0
        isRepeat = answer["IsRepeat"] != nil
    }

    package func write(to json: inout JSONWriter) {
        json.array("ConfirmedRegions", confirmed) { $0.string($1) }
        json.array("UnconfirmedRegions", unconfirmed) { json, region in
            json.object {
                $0.member("Region", ifPresent: region.region)
                $0.member("Reason", region.reason)
                $0.member("Advice", region.advice)
            }
        }
        if endedSessions > 0 { json.member("EndedSessionsInOtherRegions", Int64(endedSessions)) }
        if isRepeat { json.member("IsRepeat", true) }
    }
}
