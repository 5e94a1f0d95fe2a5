internal import AuditRecords
internal import ByteCodec
internal import LMDB
internal import State

/// Applies parameter commands to the state.
extension Transition {
    mutating func putParameter(_ put: ParameterCommand.Put, in txn: inout WriteTransaction) throws -> ParameterAnswer {
        let found = try store.parameter(put.id, in: txn)
        guard found == nil || put.overwrites else { throw StoreFailure.parameter(.alreadyExists) }
        let old = found?.current
        guard old?.settings == put.previousSettings else { throw StoreFailure.parameter(.outdated) }
        let version = ParameterVersion(
            number: (old?.number ?? 0) + 1, createdAt: mutation.at, author: put.author, settings: put.settings,
            description: put.description ?? old?.description,
            policies: put.policies ?? old?.policies.map(\.inherited) ?? [], value: put.value)
        let dropped = version.number - ParameterRecord.versionsMax
        guard found?.labels.contains(where: { $0.version == dropped }) != true else {
            throw StoreFailure.parameter(.oldestVersionHasLabel(dropped))
        }
        try updateCounts(in: put.id.account, from: old?.settings.tier, to: version.settings.tier, in: &txn)

        guard var record = found else {
            let record = ParameterRecord(
                id: put.id, number: takeResourceNumber(), changeIndex: index, changedAt: mutation.at, current: version,
                labels: [], tags: put.tags)
            try save(record, hadPolicies: false, in: &txn)
            return .version(version.number)
        }
        let older = OlderVersion(id: record.id, version: record.current)
        try seal(
            tables.parameterVersions, key: OlderVersion.key(of: record.number, older.version.number).span.bytes,
            in: &txn
        ) {
            older.encode(to: &$0)
        }
        if dropped >= 1 {
            try delete(tables.parameterVersions, key: OlderVersion.key(of: record.number, dropped).span.bytes, in: &txn)
        }
        record.current = version
        try save(record, hadPolicies: !older.version.policies.isEmpty, in: &txn)
        return .version(version.number)
    }

    mutating func deleteParameters(_ ids: [ParameterID], in txn: inout WriteTransaction) throws -> ParameterAnswer {
        var types: [ParameterType?] = []
        for id in ids {
            let record = try store.parameter(id, in: txn)
            if let record { try remove(record, in: &txn) }
            types.append(record?.current.settings.type)
        }
        return .deleted(types)
    }

    mutating func label(_ id: ParameterID, version: Int64?, _ labels: [String], in txn: inout WriteTransaction) throws
        -> ParameterAnswer
    {
        var record = try require(id, version: version, in: txn)
        let version = version ?? record.current.number
        let previous = labels.map(record.version(labelled:))
        for label in labels where record.version(labelled: label) != version {
            record.labels.removeAll { $0.name == label }
            record.labels.append(ParameterLabel(name: label, version: version))
        }
        guard record.labels(of: version).count <= ParameterRecord.labelsPerVersionMax else {
            throw StoreFailure.parameter(.tooManyLabels)
        }
        if previous.contains(where: { $0 != version }) { try save(record, in: &txn) }
        return .labelled(version: version, record.current.settings.type, from: previous)
    }

    mutating func unlabel(_ id: ParameterID, version: Int64, _ labels: [String], in txn: inout WriteTransaction) throws
        -> ParameterAnswer
    {
        var record = try require(id, version: version, in: txn)
        let found = labels.map { record.version(labelled: $0) == version }
        record.labels.removeAll { $0.version == version && labels.contains($0.name) }
        if found.contains(true) { try save(record, in: &txn) }
        return .unlabelled(found)
    }

    mutating func retag(_ id: ParameterID, adding tags: [Tag], removing keys: [TagKey], in txn: inout WriteTransaction)
        throws
    {
        var record = try require(id, version: nil, in: txn)
        let old = record.tags
        record.tags = old.filter { !keys.contains($0.key) }.setting(tags)
        guard record.tags.count <= ParameterRecord.tagsMax else { throw StoreFailure.parameter(.tooManyTags) }
        if record.tags != old { try save(record, in: &txn) }
    }

    mutating func enforcePolicies(of id: ParameterID, in txn: inout WriteTransaction) throws {
        var record = try require(id, version: nil, in: txn)
        let version = record.current
        var expiration: ParameterPolicy?
        for (offset, policy) in version.policies.enumerated() where !policy.isFinished {
            guard let time = version.time(of: policy.rule), time <= mutation.at else { continue }
            record.current.policies[offset].isFinished = true
            if case .expiration = policy.rule {
                expiration = policy
            } else {
                recordPolicyEvent("NotifyParameterPolicy", policy, of: record)
            }
        }
        if let expiration {
            recordPolicyEvent("ExpireParameter", expiration, of: record)
            try remove(record, in: &txn)
        } else if record.current != version {
            // Only `isFinished` changed, so watchers are not notified.
            try write(record, hadPolicies: true, in: &txn)
        }
    }

    private mutating func recordPolicyEvent(_ action: String, _ policy: ParameterPolicy, of record: ParameterRecord) {
        let id = record.id
        let scope = store.scope
        let details: KeyValuePairs<String, String?> = [
            "type": record.current.settings.type.name, "policyType": policy.rule.typeName, "policy": policy.text,
        ]
        recordSystemEvent(action, of: "ssm", details) {
            $0.add(.account, id.account.description)
            $0.add(.resource, id.arn(in: scope))
        }
    }

    // MARK: Rows

    private func require(_ id: ParameterID, version: Int64?, in txn: borrowing WriteTransaction) throws
        -> ParameterRecord
    {
        guard let record = try store.parameter(id, in: txn) else { throw StoreFailure.parameter(.notFound) }
        if let version, !record.versions.contains(version) { throw StoreFailure.parameter(.versionNotFound(version)) }
        return record
    }

    /// Stores a change and notifies watchers.
    private mutating func save(_ changed: ParameterRecord, hadPolicies: Bool? = nil, in txn: inout WriteTransaction)
        throws
    {
        var record = changed
        record.changeIndex = index
        record.changedAt = mutation.at
        try write(record, hadPolicies: hadPolicies ?? !record.current.policies.isEmpty, in: &txn)
        store.changeFeed.recordChange(record.id.resource, at: index)
    }

    private mutating func write(_ record: ParameterRecord, hadPolicies: Bool, in txn: inout WriteTransaction) throws {
        let key = record.id.key
        try seal(tables.parameters, key: key.span.bytes, in: &txn) { record.encode(to: &$0) }
        if !record.current.policies.isEmpty {
            // Write the row even if it exists: that makes the index of due times re-read the record.
            try put(
                tables.parameterPolicies, key: key.span.bytes, value: ShortBytes { $0.write(UInt8(1)) }.span.bytes,
                in: &txn)
        } else if hadPolicies {
            try delete(tables.parameterPolicies, key: key.span.bytes, in: &txn)
        }
    }

    private mutating func remove(_ record: ParameterRecord, in txn: inout WriteTransaction) throws {
        let key = record.id.key
        for version in record.versions.dropLast() {
            try delete(tables.parameterVersions, key: OlderVersion.key(of: record.number, version).span.bytes, in: &txn)
        }
        try delete(tables.parameters, key: key.span.bytes, in: &txn)
        try delete(tables.parameterPolicies, key: key.span.bytes, in: &txn)
        try updateCounts(in: record.id.account, from: record.current.settings.tier, to: nil, in: &txn)
        let removed = ChangedParameter(
            index: index, changedAt: mutation.at, id: record.id, tags: record.tags, state: nil)
        try recordRemoval(removed: removed, number: record.number, in: &txn)
    }

    /// Moves one parameter between the tier counts. A nil `old` means creation, and a nil `new` means deletion.
    private mutating func updateCounts(
        in account: AccountID, from old: ParameterTier?, to new: ParameterTier?, in txn: inout WriteTransaction
    ) throws {
        guard old != new else { return }
        var counts = try store.parameterCounts(of: account, in: txn)
        if let new {
            guard counts[new] < new.parametersMax else { throw StoreFailure.parameter(.tierIsFull(new)) }
            counts[new] += 1
        }
        if let old {
            guard counts[old] > 0 else { throw StoreError.corrupted(table: tables.parameterCounts.name) }
            counts[old] -= 1
        }
        try put(
            tables.parameterCounts, key: StateKeys.account(account).span.bytes, value: counts.encoded.span.bytes,
            in: &txn)
    }
}

extension [Tag] {
    /// Merges in `tags`. An existing key keeps its position and gets the last value given for it.
    func setting(_ tags: [Tag]) -> [Tag] {
        tags.reduce(into: self) { all, tag in
            if let index = all.firstIndex(where: { $0.key == tag.key }) { all[index] = tag } else { all.append(tag) }
        }
    }
}
