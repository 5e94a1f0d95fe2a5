/// Limits how much of the disks' reserved space the revocations proposed by one node may use until the disks have space
/// again.
package struct ReserveAllowance: Sendable {
    /// The limits for each kind of ``Revocation``, and for one account within a kind. Three kinds are counted, so five
    /// nodes together stay below half of the default reserve.
    package static let byteCountMax = 8 << 20
    package static let accountByteCountMax = 2 << 20
    /// The space that a call needs besides its log entry, for its audit record and its outcome.
    package static let overheadByteCount = 1 << 10
    /// A node with less free space proposes nothing at all, since it could not apply the entry.
    package static let freeByteCountMin = 8 << 20

    private var usedBytes: [Revocation: Int] = [:]
    private var usedBytesByAccount: [Revocation: [AccountID: Int]] = [:]

    package init() {}

    /// - Returns: Whether enough allowance was left. If not, none is used.
    package mutating func tryCharge(entryByteCount: Int, for kind: Revocation, of account: AccountID) -> Bool {
        guard kind != .pairedLink else { return true }
        let cost = entryByteCount + Self.overheadByteCount
        let total = (usedBytes[kind] ?? 0) + cost
        let accountTotal = (usedBytesByAccount[kind]?[account] ?? 0) + cost
        guard total <= Self.byteCountMax, accountTotal <= Self.accountByteCountMax else { return false }
        usedBytes[kind] = total
        usedBytesByAccount[kind, default: [:]][account] = accountTotal
        return true
    }
}
