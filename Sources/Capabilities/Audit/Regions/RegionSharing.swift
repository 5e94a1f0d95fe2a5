internal import AuditTrail
internal import CommandLine

/// What this region has in common with a paired one. It decides whether that region's trail can matter to a question.
package struct RegionSharing: Sendable {
    /// A secret, a parameter, or all of either kind with a prefix.
    package struct Names: Hashable, Sendable {
        package static let all = Set(["", "ssm:/"].map { Names(account: nil, text: $0, isPrefix: true) })

        /// Nil for all accounts.
        let account: String?
        /// A secret's name, or `ssm:` and a parameter's path.
        var text: String
        var isPrefix: Bool

        package init(account: String?, text: String, isPrefix: Bool = false) {
            self.account = account
            self.text = text
            self.isPrefix = isPrefix
        }

        /// Returns the secrets and the parameters that a standby rule covers.
        package static func underRule(prefix: String, account: String?) -> [Names] {
            [prefix, "ssm:/" + prefix.trimmingPrefix("/")].map { Names(account: account, text: $0, isPrefix: true) }
        }

        /// May be true for a pattern that only starts like these names.
        func overlaps(_ selection: ValueSelection) -> Bool {
            let names = NameSelection(text)
            guard names.isForParameters == selection.isForParameters else { return false }
            // An ARN may lack its suffix, so it gives only the start of a name.
            let pattern = selection.namePattern + (selection.isARN ? "*" : "")
            guard isPrefix else { return TextPattern(pattern).matches(text) }
            return selection.prefix.hasPrefix(names.name)
                || TextPattern.hasWildcard(pattern) && names.name.hasPrefix(selection.prefix)
        }
    }

    let region: String
    /// When this region last took over from that one, in milliseconds since 1970.
    let promotedAt: Int64?
    /// The replicated items and the standby rules.
    package var names: Set<Names> = []
    /// Those of ``names`` whose primary is that region.
    package var homeNames: Set<Names> = []
    package var accounts: [String] = []
    /// Whether ``accounts`` are changed in that region.
    package var isHomeOfAccounts = false

    package init(region: String, promotedAt: Int64?) {
        self.region = region
        self.promotedAt = promotedAt
    }
}

/// The capability that knows the paired regions.
package protocol RegionSharingSource: Sendable {
    /// Reads the row of every replicated item, so it blocks.
    ///
    /// - Parameter itemCountMax: If there are more rows, the rest is not read, and all names count as shared.
    func regionSharing(itemCountMax: Int) throws -> [RegionSharing]

    /// Returns when this region last took over from `region`, in milliseconds since 1970.
    func promotionTime(from region: String) throws -> Int64?
}

extension Set<RegionSharing.Names> {
    /// Limit the filter that is sent to another region, and matched there against every record.
    private static let filterCountMax = 256
    private static let filterNameLengthMax = 128

    /// Returns few enough names for a filter. Where there are too many, shorter prefixes stand for them.
    func widenedForFilter() -> [Element] {
        var length = Self.filterNameLengthMax
        while true {
            let widened = Set(
                map { names in
                    let selection = NameSelection(names.text)
                    guard length > 0 else {
                        return Element(account: nil, text: selection.isForParameters ? "ssm:/" : "", isPrefix: true)
                    }
                    guard selection.name.count > length else { return names }
                    let text = names.text.dropLast(selection.name.count - length)
                    return Element(account: names.account, text: String(text), isPrefix: true)
                })
            if widened.count <= Self.filterCountMax { return Array(widened) }
            length = length * 3 / 4
        }
    }
}
