internal import AuditRecords
package import AuditTrail
internal import CommandLine
internal import Encodings

/// Another region whose trail has, or may have, records that belong in an answer.
struct RegionGap: Codable, Equatable, Sendable {
    enum Cause {
        case home
        case formerHome(until: Int64)
        case served, unreachable, incompleteTrail, slowSearch, olderRelease
        case removed(at: Int64)
    }

    let region: String
    let reason: String
    let advice: String
    /// Whether the region has answered calls that this one now answers, or has answered them in its place.
    let hasStoodIn: Bool

    init(_ region: String, _ cause: Cause) {
        self.region = region
        reason =
            switch cause {
            case .home: "it is the home of these names or accounts"
            case .formerHome(let time):
                "it was the home of these names or accounts until \(UTCTime(millisecondsSince1970: time).text)"
            case .served: "it has served such calls"
            case .unreachable: "it does not answer"
            case .incompleteTrail: "its own audit trail is incomplete"
            case .slowSearch: "the search of its audit trail takes too long"
            case .olderRelease: "it runs an older release, which does not follow the sessions of a key"
            case .removed(let time): "it was paired until \(UTCTime(millisecondsSince1970: time).text)"
            }
        advice =
            switch cause {
            case .removed: "Ask there too, or search its audit archive. If both are gone, ask about a later period."
            default: "Ask there too."
            }
        hasStoodIn =
            switch cause {
            case .served, .formerHome: true
            default: false
            }
    }

    var sentence: String { "Records of region \(region) may be missing: \(reason). \(advice)" }
}

/// What a reader of the trail wants to know, in the terms that decide which other regions matter to it.
struct RegionGapQuery: Codable, Sendable {
    /// The reader's filter and period. It must not depend on the region in an ARN; see ``inAnyRegion(_:)``.
    var query: AuditQuery
    /// The secrets and parameters in question, as ``ValueSelection`` takes them; nil for all.
    var names: [String]?
    /// The accounts in question; nil for all.
    var accounts: Set<String>?
    /// Set if the reader sees only this account.
    var viewerAccount: String?
    /// Whether sign-ins and changes of rights are in question too.
    var includesAccountCalls = false
    /// If true, a home is a gap only if its trail has matching records, or cannot be searched.
    var searchesHome = false
    /// Set if the reader asks for all that these access keys have made possible.
    var keys: [String]?

    var hasPeriod: Bool { query.hasPeriod }

    func includes(account: String?) -> Bool {
        guard let account else { return true }
        return viewerAccount ?? account == account && accounts?.contains(account) != false
    }

    func filter(_ shared: Set<RegionSharing.Names>) -> Set<RegionSharing.Names> {
        let selections = names?.flatMap(Self.selections)
        return shared.filter { includes(account: $0.account) && selections?.contains(where: $0.overlaps) != false }
    }

    /// Returns the secrets and parameters that a filter on resources may match.
    private static func selections(of text: String) -> [ValueSelection] {
        let selection = ValueSelection(text)
        let fields = ARN.fields(ofPattern: NameSelection(text).name)
        guard selection.isARN, !["secretsmanager", "ssm"].contains(fields.dropFirst(2).first) else {
            return [selection]
        }
        // A wildcard can span colons, so one in or before the service's place leaves the service open.
        if fields.prefix(3).contains(where: TextPattern.hasWildcard) {
            return ["*", "ssm:/*"].map(ValueSelection.init)
        }
        // Keys, functions and other resources belong to one region.
        return ARN(text) == nil ? [selection] : []
    }

    /// Rewrites a filter on resources so that it also selects the replicas in other regions.
    static func inAnyRegion(_ text: String) -> String {
        var fields = ARN.fields(ofPattern: NameSelection(text).name)
        // The filter for a secret's exact ARN ignores the region already.
        guard TextPattern.hasWildcard(text) ? fields.count > 1 : fields.count > 5 && fields[2] != "secretsmanager"
        else { return text }
        // After a wildcard that spans colons, the region is in an earlier field, where only its hyphens show it.
        for index in fields.indices.dropLast() where index == 3 || index < 3 && fields[index].contains("-") {
            fields[index] = "*"
        }
        return fields.joined(separator: ":")
    }
}

extension AuditQuery {
    /// Restricts the query to the failover calls that this cluster has answered for `region` (regions.md R31).
    package mutating func require(failoverCallFor region: String) { require("failoverRegion=\(region)", in: .detail) }

    /// Restricts the query to what another region does in place of `region`: failover calls, calls on `names`, and
    /// sign-ins and changes of rights in `accounts`. Replication and other system events do not count.
    mutating func require(callFor region: String, on names: Set<RegionSharing.Names>, orIn accounts: [String])
        throws
    {
        enum Alternative {
            case failoverCall, signInOrGrant, identityChange
            case call(on: RegionSharing.Names)
        }
        var alternatives = [.failoverCall] + names.widenedForFilter().map(Alternative.call)
        if !accounts.isEmpty { alternatives += [.signInOrGrant, .identityChange] }
        require(AuditKind.read.rawValue, AuditKind.write.rawValue, in: .kind)
        try require(anyOf: alternatives) { query, alternative in
            switch alternative {
            case .failoverCall: query.require(failoverCallFor: region)
            case .call(let names):
                try query.require(secret: names.text + (names.isPrefix ? "*" : ""))
                if let account = names.account { query.require(account, in: .account) }
            case .signInOrGrant:
                query.require("SignIn", "PutAccessGrant", "DeleteAccessGrant", "ApplyAccessGrant", in: .action)
                query.require(effectIn: accounts)
            case .identityChange:
                query.require("iam", in: .service)
                query.require(AuditKind.write.rawValue, in: .kind)
                query.require(effectIn: accounts)
            }
        }
    }

    private mutating func require(effectIn accounts: [String]) {
        require(AuditOutcome.ok.rawValue, AuditOutcome.unknown.rawValue, in: .outcome)
        // A longer list would cost more than it saves, and leaving it out only widens the filter.
        if accounts.count <= 100 { require(anyOf: accounts) { $0.require($1, in: .account) } }
    }
}
