import ByteCodec
import Keyring
import LMDB
import Secrets
package import State

extension StateStore {
    package var functions: FunctionQueries { FunctionQueries(store: self) }
}

/// Queries for functions, their code and their invocations.
package struct FunctionQueries: Sendable {
    package let store: StateStore

    package func function(_ key: FunctionKey) throws -> StoredFunction? {
        try store.environment.read { txn in try function(key, in: txn) }
    }

    /// Returns an account's functions, sorted by name.
    package func list(of account: AccountID, after name: String = "", limit: Int = .max) throws -> [StoredFunction] {
        try store.environment.read { txn in
            var storedFunctions: [StoredFunction] = []
            let prefix = StateKeys.account(account)
            let start = FunctionKey(account: account, name: name).rowKey.array
            try store.tables.functions.raw.forEach(prefix: prefix.span.bytes, from: .after(start), in: txn) {
                key, sealed in
                storedFunctions.append(
                    try decodeFunction(
                        in: try store.keyring.openRecord(sealed, table: store.tables.functions.name, key: key)))
                return storedFunctions.count < limit ? .continue : .stop
            }
            return storedFunctions
        }
    }

    /// Whether an account stays within its limits on function count and code size if it adds a function or replaces a
    /// function's code.
    ///
    /// Functions are counted by key. Their rows are decrypted only if the code of all accounts together exceeds the
    /// limit.
    package func hasRoom(for key: FunctionKey, codeByteCount: Int, functionsMax: Int, codeByteCountMax: Int) throws
        -> Bool
    {
        try store.environment.read { txn in
            try hasRoom(
                at: key.rowKey, among: StateKeys.account(key.account), codeByteCount: codeByteCount,
                functionsMax: functionsMax, codeByteCountMax: codeByteCountMax, in: txn)
        }
    }

    /// Applies the limits to the rows that start with `prefix`.
    func hasRoom(
        at rowKey: ShortBytes, among prefix: ShortBytes, codeByteCount: Int,
        functionsMax: Int = FunctionCode.functionsMax,
        codeByteCountMax: Int = FunctionCode.accountByteCountMax, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let targetRowKey = rowKey.array
        let partCountMax = (codeByteCountMax - codeByteCount) / StateLimits.functionPayloadBytesMax
        let mustCountCode = try store.tables.code.raw.count(in: txn) > partCountMax
        var count = 0
        var partCount = 0
        try store.tables.functions.raw.forEach(prefix: prefix.span.bytes, in: txn) { row, sealed in
            guard !row.withUnsafeBytes({ $0.elementsEqual(targetRowKey) }) else { return .continue }
            count += 1
            guard mustCountCode else { return .continue }
            partCount += Int(
                try decodeFunction(
                    in: try store.keyring.openRecord(sealed, table: store.tables.functions.name, key: row)
                ).code?
                .partCount ?? 0)
            return .continue
        }
        return count < functionsMax && partCount <= partCountMax
    }

    package func code(_ id: CodeID, part: UInt16) throws -> [UInt8]? {
        try store.environment.read { txn in
            try store.open(store.tables.code, key: id.rowKey(part: part).span.bytes, in: txn)
        }
    }

    func function(_ key: FunctionKey, in txn: borrowing some Transaction & ~Copyable) throws -> StoredFunction? {
        try store.open(store.tables.functions, key: key.rowKey.span.bytes, in: txn).map(decodeFunction(in:))
    }

    func decodeFunction(in row: [UInt8]) throws -> StoredFunction {
        try store.decode(store.tables.functions) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try reader.function() }
        }
    }

    // MARK: Invocations

    package func invocation(_ key: InvocationKey) throws -> Invocation? {
        try store.environment.read { txn in try invocation(key, in: txn) }
    }

    package func claimedInvocation(of account: AccountID, number: UInt64) throws -> Invocation? {
        try store.environment.read { txn in try invocation(row: InvocationKey.claimedRowKey(account, number), in: txn) }
    }

    /// Returns the invocations that runners are executing or have just finished.
    package func claimedInvocations(of account: AccountID) throws -> [Invocation] {
        try store.environment.read { txn in
            var invocations: [Invocation] = []
            let prefix = InvocationKey.prefix(account, isClaimed: true)
            try store.tables.invocations.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
                invocations.append(
                    try decodeInvocation(
                        in: try store.keyring.openRecord(sealed, table: store.tables.invocations.name, key: key)))
                return .continue
            }
            return invocations
        }
    }

    /// Returns the next unclaimed invocations, in the order in which they run. Costs one seek per function that has
    /// any, however long the queue is.
    ///
    /// - Parameter functions: The function names to include, or nil for all.
    /// - Parameter hold: The steps of the rotations that it holds are skipped.
    package func waitingInvocations(
        of account: AccountID, functions: [String]?, limit: Int, hold: (any RotationHold)? = nil
    ) throws -> [Invocation] {
        try store.environment.read { txn in
            var keys: [InvocationKey] = []
            var start = Start<[UInt8]>.edge
            while case let functionKeys = try waitingKeysOfNextFunction(
                account, from: start, limit: limit, hold: hold, in: txn),
                let name = functionKeys.first?.function
            {
                if functions?.contains(name) ?? true { keys += functionKeys }
                start = .after(InvocationKey(account: account, function: name, number: .max).waitingRowKey.array)
            }
            return try keys.sorted { $0.number < $1.number }.prefix(limit).compactMap { try invocation($0, in: txn) }
        }
    }

    private func waitingKeysOfNextFunction(
        _ account: AccountID, from start: Start<[UInt8]>, limit: Int, hold: (any RotationHold)?,
        in txn: borrowing ReadTransaction
    ) throws -> [InvocationKey] {
        var keys: [InvocationKey] = []
        let prefix = InvocationKey.prefix(account, isClaimed: false)
        try store.tables.invocations.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { row, _ in
            let key = try ByteReader.decode(row.extracting(droppingFirst: prefix.count)) {
                reader throws(DecodingFailure) in
                InvocationKey(account: account, function: try reader.functionNameOrARN(), number: try reader.number())
            }
            guard keys.count < limit, key.function == (keys.first ?? key).function else { return .stop }
            if let hold, let secret = try invocation(key, in: txn)?.secret,
                try hold.awaitedRegion(for: SecretKey(account: account, name: secret.name), in: txn) != nil
            {
                return .continue
            }
            keys.append(key)
            return .continue
        }
        return keys
    }

    func hasRoomForInvocation(in account: AccountID, _ txn: borrowing WriteTransaction) throws -> Bool {
        var count = 0
        let prefix = StateKeys.account(account)
        try store.tables.invocations.raw.forEach(prefix: prefix.span.bytes, in: txn) { _, _ in
            count += 1
            return count < StateLimits.invocationsPerAccountMax ? .continue : .stop
        }
        return count < StateLimits.invocationsPerAccountMax
    }

    func invocation(_ key: InvocationKey, in txn: borrowing some Transaction & ~Copyable) throws -> Invocation? {
        if let waiting = try invocation(row: key.waitingRowKey, in: txn) { return waiting }
        return try invocation(row: InvocationKey.claimedRowKey(key.account, key.number), in: txn).flatMap {
            $0.key == key ? $0 : nil
        }
    }

    private func invocation(row: ShortBytes, in txn: borrowing some Transaction & ~Copyable) throws -> Invocation? {
        try store.open(store.tables.invocations, key: row.span.bytes, in: txn).map(decodeInvocation(in:))
    }

    func decodeInvocation(in row: [UInt8]) throws -> Invocation {
        try store.decode(store.tables.invocations) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try reader.invocation() }
        }
    }
}
