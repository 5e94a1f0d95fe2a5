internal import API
internal import Secrets

/// The newest statement of each hold that this node has received. A caller that reaches a limit is refused, and never
/// displaces a hold. Its refused holds count as one.
struct HoldTable {
    static let holdsPerCallerMax = 25_000
    static let bytesPerCallerMax = 1 << 20
    static let holdsMax = 100_000
    /// What every caller may have on a full node.
    private static let reservedHoldCount = 100

    /// What one owner's statements take up.
    private struct Share {
        var holdCount = 0
        var byteCount = 0
        var countByGroup: [Hold: Int] = [:]

        mutating func add(_ change: Int, like hold: Hold) {
            let group = hold.group
            let old = countByGroup[group] ?? 0
            countByGroup[group] = old + change == 0 ? nil : old + change
            holdCount += change
            guard old == 0 || old + change == 0 else { return }
            byteCount += change * hold.versions.reduce(1_024) { $0 + $1.arn.utf8.count + $1.id.utf8.count + 20 }
        }
    }

    private(set) var statements: [UInt128: HoldStatement] = [:]
    /// See ``HoldTiming``. It has no release, which thus outlasts the hold's last statement on any other node.
    private(set) var promptKeys: Set<UInt128> = []
    private var shares: [String: Share] = [:]
    private var lastSlowCheck = ContinuousClock.now

    /// - Returns: The statement that this one replaces.
    mutating func insert(_ statement: HoldStatement) throws(APIError) -> HoldStatement? {
        let previous = try insertWithinLimits(statement)
        if statement.hold.versions.isEmpty {
            promptKeys.remove(statement.key)
        } else if promptKeys.count < HoldTiming.promptHoldsPerNodeMax {
            promptKeys.insert(statement.key)
        }
        return previous
    }

    private mutating func insertWithinLimits(_ statement: HoldStatement) throws(APIError) -> HoldStatement? {
        let previous = statements.updateValue(statement, forKey: statement.key)
        guard previous?.hold.group != statement.hold.group else { return previous }
        count(1, statement)
        count(-1, previous)
        guard let share = shares[statement.owner] else { return previous }
        let holdsMax = statements.count > Self.holdsMax ? Self.reservedHoldCount : Self.holdsPerCallerMax
        guard
            previous == nil && share.holdCount > holdsMax
                || !statement.hold.versions.isEmpty && share.byteCount > Self.bytesPerCallerMax
        else { return previous }
        statements[statement.key] = previous
        count(1, previous)
        count(-1, statement)
        if !statement.hold.versions.isEmpty {
            let refused = HoldStatement(refused: statement) { statements[$0] }
            count(1, refused)
            count(-1, statements.updateValue(refused, forKey: refused.key))
        }
        throw APIError(
            .throttling,
            "This caller has too many holds on this node. Try another node, or give each application its own token.")
    }

    /// Checks the slow holds only once in a prompt period, since they may be many.
    mutating func removeLapsed(at now: ContinuousClock.Instant, _ timing: HoldTiming) {
        var lapsed = promptKeys.compactMap { statements[$0] }.filter { now - $0.time > timing.lifetime(isPrompt: true) }
        if now - lastSlowCheck >= .seconds(timing.promptSeconds) {
            lastSlowCheck = now
            lapsed += statements.values.filter { now - $0.time > timing.lifetime(isPrompt: false) }
        }
        for statement in lapsed {
            promptKeys.remove(statement.key)
            count(-1, statements.removeValue(forKey: statement.key))
        }
    }

    private mutating func count(_ change: Int, _ statement: HoldStatement?) {
        guard let statement else { return }
        shares[statement.owner, default: Share()].add(change, like: statement.hold)
        if shares[statement.owner]?.holdCount == 0 { shares[statement.owner] = nil }
    }
}

extension Hold {
    /// What the replicas of one program have in common.
    var group: Hold {
        var group = self
        (group.host, group.caller) = ("", "")
        return group
    }
}
