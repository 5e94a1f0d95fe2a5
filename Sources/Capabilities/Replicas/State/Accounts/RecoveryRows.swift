import ByteCodec
import State

// The small rows that let revocations survive a takeover or a restore. Since `FeatureLevel.v0_11`.

/// Rewritten with each ``KeyRevocation``, so that its revision shows whether there are new ones.
struct LastRevocation: MarkerRow, SingleRow {
    static let prefix: [UInt8] = [59, 1]
}

/// Marks a root key that was created in a home, or received from one.
struct SharedRootKey: MarkerRow {
    static let prefix: [UInt8] = [59, 2]

    static func key(of keyID: String, in account: AccountID) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            $0.write(keyID)
        }
    }
}

/// The version of an account's identities.
struct CurrentAccountVersion: WrapperRow {
    static let prefix: [UInt8] = [59, 3]

    var value: AccountVersion

    static func key(of account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }
}

/// The last version of an account's identities that came from another region.
struct ReceivedAccountVersion: WrapperRow {
    static let prefix: [UInt8] = [59, 4]

    var value: AccountVersion

    static func key(of account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }
}

/// This region has rejoined, and its new home has not sent all accounts yet.
struct UnfinishedRejoin: MarkerRow, SingleRow {
    static let prefix: [UInt8] = [59, 5]
}

/// The home that this region's home has named in place of itself.
struct ReportedHome: WrapperRow, SingleRow {
    static let prefix: [UInt8] = [59, 6]

    var value: AccountsHome
}

/// An account whose last change was too large to receive.
struct OversizedAccount: WrapperRow {
    static let prefix: [UInt8] = [59, 7]

    var value: AccountID

    static func key(of account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }
}

/// The ID of the fetch that the staged rows of a home belong to.
struct LastFetch: WrapperRow, SingleRow {
    static let prefix: [UInt8] = [59, 10]

    var value: UInt64
}

/// This region has once stopped sharing its accounts.
struct SharingStopped: MarkerRow, SingleRow {
    static let prefix: [UInt8] = [59, 12]
}

/// The timeline on which a user's key was created while a region had a ``ResumeHold``.
struct KeyCreatedDuringHold: WrapperRow {
    static let prefix: [UInt8] = [59, 14]

    var value: TimelineID

    static func key(of keyID: String, in account: AccountID) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            $0.write(keyID)
        }
    }
}
