import ByteCodec
import LMDB
import Secrets
package import State

extension StateStore {
    package var functions: FunctionQueries { FunctionQueries(store: self) }
}

/// Queries for functions, their code and their invocations.
package struct FunctionQueries: Sendable {
    package let store: StateStore

    package func function(_ key: FunctionKey) throws -> StoredFunction? { try store.get(StoredFunction.key(key)) }

    /// Returns an account's functions, sorted by name.
    package func list(of account: AccountID, after name: String = "", limit: Int = .max) throws -> [StoredFunction] {
        let start = StoredFunction.key(FunctionKey(account: account, name: name)).bytes
        return try store.environment.read { txn in
            try store.rows(StoredFunction.all(of: account), from: .after(start), limit: limit, in: txn)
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
                at: StoredFunction.key(key), among: StoredFunction.all(of: key.account), codeByteCount: codeByteCount,
                functionsMax: functionsMax, codeByteCountMax: codeByteCountMax, in: txn)
        }
    }

    /// Applies the limits to the rows that start with `prefix`.
    func hasRoom(
        at rowKey: RowKey<StoredFunction>, among prefix: RowKey<StoredFunction>, codeByteCount: Int,
        functionsMax: Int = FunctionCode.functionsMax,
        codeByteCountMax: Int = FunctionCode.accountByteCountMax, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let partCountMax = (codeByteCountMax - codeByteCount) / StateLimits.functionPayloadBytesMax
        let otherKeys = try store.keys(prefix, in: txn).filter { $0 != rowKey }
        var partCount = 0
        if try store.tables[.code].raw.count(in: txn) > partCountMax {
            for key in otherKeys { partCount += Int(try store.get(key, in: txn)?.code?.partCount ?? 0) }
        }
        return otherKeys.count < functionsMax && partCount <= partCountMax
    }

    package func code(_ id: CodeID, part: UInt16) throws -> [UInt8]? {
        try store.get(CodePart.key(id, part: part))?.content
    }

    // MARK: Invocations

    package func invocation(_ key: InvocationKey) throws -> Invocation? {
        try store.environment.read { txn in try invocation(key, in: txn) }
    }

    package func claimedInvocation(of account: AccountID, number: UInt64) throws -> Invocation? {
        try store.get(Invocation.key(claimed: number, of: account))
    }

    /// Returns the invocations that runners are executing or have just finished.
    package func claimedInvocations(of account: AccountID) throws -> [Invocation] {
        try store.rows(Invocation.all(of: account, isClaimed: true))
    }

    /// Returns the next unclaimed invocations, in the order in which they run. Costs one seek per function that has
    /// any, however long the queue is.
    ///
    /// - Parameter functions: The function names to include, or nil for all.
    /// - Parameter hold: The steps of the rotations that it holds are skipped.
    package func waitingInvocations(
        of account: AccountID, functions: [String]?, except skipped: Set<String> = [], limit: Int,
        hold: (any RotationHold)? = nil
    ) throws -> [Invocation] {
        try store.environment.read { txn in
            var keys: [InvocationKey] = []
            var start = Start<[UInt8]>.edge
            while case let functionKeys = try waitingKeysOfNextFunction(
                account, from: start, limit: limit, hold: hold, in: txn),
                let name = functionKeys.first?.function
            {
                if functions?.contains(name) ?? true, !skipped.contains(name) { keys += functionKeys }
                let lastKey = InvocationKey(account: account, function: name, number: .max)
                start = .after(Invocation.key(waiting: lastKey).bytes)
            }
            return try keys.sorted { $0.number < $1.number }.prefix(limit).compactMap { try invocation($0, in: txn) }
        }
    }

    private func waitingKeysOfNextFunction(
        _ account: AccountID, from start: Start<[UInt8]>, limit: Int, hold: (any RotationHold)?,
        in txn: borrowing ReadTransaction
    ) throws -> [InvocationKey] {
        var keys: [InvocationKey] = []
        let prefix = Invocation.all(of: account, isClaimed: false).bytes
        try store.tables[.invocations].raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { row, _ in
            let key = try ByteReader.decode(row.extracting(droppingFirst: prefix.count)) {
                reader throws(DecodingFailure) in
                InvocationKey(account: account, function: try reader.functionNameOrARN(), number: try reader.number())
            }
            guard keys.count < limit, key.function == (keys.first ?? key).function else { return .stop }
            if let hold, let secret = try invocation(key, in: txn)?.secret,
                try !hold.mayRotate(SecretKey(account: account, name: secret.name), in: store, txn)
            {
                return .continue
            }
            keys.append(key)
            return .continue
        }
        return keys
    }

    func hasRoomForInvocation(in account: AccountID, _ txn: borrowing WriteTransaction) throws -> Bool {
        let countMax = StateLimits.invocationsPerAccountMax
        return try store.count(Invocation.all(of: account), limit: countMax, in: txn) < countMax
    }

    func invocation(_ key: InvocationKey, in txn: borrowing some Transaction & ~Copyable) throws -> Invocation? {
        if let waiting = try store.get(Invocation.key(waiting: key), in: txn) { return waiting }
        let claimed = try store.get(Invocation.key(claimed: key.number, of: key.account), in: txn)
        return claimed?.key == key ? claimed : nil
    }
}
