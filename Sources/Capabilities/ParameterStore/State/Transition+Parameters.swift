internal import AuditRecords
internal import ByteCodec
internal import KMS
internal import LMDB
internal import State

/// Applies parameter commands to the state.
extension Transition {
    mutating func putParameter(_ put: ParameterCommand.Put, in txn: inout WriteTransaction) throws -> ParameterAnswer {
        let existingRecord = try store.parameters.parameter(put.id, in: txn)
        try checkChange(of: put.id, existingRecord, in: txn)
        guard existingRecord == nil || put.overwrites else { throw StoreFailure.parameter(.alreadyExists) }
        let previousVersion = existingRecord?.currentVersion
        guard previousVersion?.settings == put.previousSettings else { throw StoreFailure.parameter(.outdated) }
        let version = ParameterVersion(
            number: (previousVersion?.number ?? 0) + 1, createdAt: mutation.at, author: put.author,
            settings: put.settings,
            description: put.description ?? previousVersion?.description,
            policies: put.policies ?? previousVersion?.policies.map(\.forNextVersion) ?? [], value: put.value)
        let droppedVersion = version.number - ParameterRecord.versionsMax
        guard existingRecord?.labels.contains(where: { $0.version == droppedVersion }) != true else {
            throw StoreFailure.parameter(.oldestVersionHasLabel(droppedVersion))
        }
        try updateCounts(in: put.id.account, from: previousVersion?.settings.tier, to: version.settings.tier, in: &txn)

        guard var record = existingRecord else {
            let record = ParameterRecord(
                id: put.id, parameterNumber: takeResourceNumber(), changeIndex: index, changedAt: mutation.at,
                currentVersion: version,
                labels: [], tags: put.tags)
            try create(record, in: &txn)
            return .version(version.number)
        }
        let hadPolicies = !record.currentVersion.policies.isEmpty
        try writeOlderVersion(record.currentVersion, of: record, in: &txn)
        if droppedVersion >= 1 {
            try delete(
                tables.parameterVersions, key: OlderVersion.key(of: record.parameterNumber, droppedVersion).span.bytes,
                in: &txn)
        }
        record.currentVersion = version
        try saveAndNotify(record, hadPolicies: hadPolicies, in: &txn)
        return .version(version.number)
    }

    mutating func restoreParameter(_ restore: ParameterRestore, in txn: inout WriteTransaction) throws
        -> ParameterAnswer
    {
        let existingRecord = try store.parameters.parameter(restore.id, in: txn)
        try checkChange(of: restore.id, existingRecord, in: txn)
        guard existingRecord?.changeIndex == restore.expectedChangeIndex else {
            throw restore.expectedChangeIndex == nil ? StoreFailure.parameter(.alreadyExists) : .accessChanged
        }
        var versions = try restore.versions.filter { version in
            try version.value.generation.map { try store.kms.material($0, in: txn) != nil } ?? true
        }
        guard versions.last?.number == restore.versions.last?.number else { throw StoreFailure.accessChanged }
        guard let newest = versions.last ?? existingRecord?.currentVersion else {
            throw StoreFailure.parameter(.notFound)
        }
        let lostNumbers = Set(restore.versions.map(\.number)).subtracting(versions.map(\.number))
        let record = ParameterRecord(
            id: restore.id, parameterNumber: existingRecord?.parameterNumber ?? position.nextResourceNumber,
            changeIndex: index, changedAt: mutation.at, currentVersion: newest,
            labels: restore.labels.filter { !lostNumbers.contains($0.version) },
            tags: existingRecord?.tags ?? restore.tags)
        if let label = record.labels.first(where: { !record.retainedVersions.contains($0.version) }) {
            throw StoreFailure.parameter(.versionNotFound(label.version))
        }
        let previous = existingRecord?.currentVersion
        if let previous, !versions.isEmpty, versions.count > 1 || newest.number - 1 != previous.number {
            throw StoreFailure.accessChanged
        }
        try updateCounts(in: restore.id.account, from: previous?.settings.tier, to: newest.settings.tier, in: &txn)

        if let previous { versions.append(previous) } else { _ = takeResourceNumber() }
        let oldNumbers = existingRecord?.retainedVersions
        for number in record.retainedVersions.dropLast() where number >= previous?.number ?? 1 {
            let version = versions.first { $0.number == number }
            try seal(
                tables.parameterVersions, key: OlderVersion.key(of: record.parameterNumber, number).span.bytes, in: &txn
            ) { bytes in
                guard let version else { return bytes += OlderVersion.lostRow }
                OlderVersion(id: record.id, version: version).write(to: &bytes)
            }
        }
        if let oldest = oldNumbers?.lowerBound, !record.retainedVersions.contains(oldest) {
            try delete(
                tables.parameterVersions, key: OlderVersion.key(of: record.parameterNumber, oldest).span.bytes, in: &txn
            )
        }
        if let previous {
            try saveAndNotify(record, hadPolicies: !previous.policies.isEmpty, in: &txn)
        } else {
            try create(record, in: &txn)
        }
        return .restored(version: newest.number, lostCount: Int64(lostNumbers.count))
    }

    mutating func deleteParameters(_ ids: [ParameterID], in txn: inout WriteTransaction) throws -> ParameterAnswer {
        for id in ids {
            if let record = try store.parameters.parameter(id, in: txn) { try checkChange(of: id, record, in: txn) }
        }
        var types: [ParameterType?] = []
        for id in ids {
            let record = try store.parameters.parameter(id, in: txn)
            if let record { try remove(record, in: &txn) }
            types.append(record?.currentVersion.settings.type)
        }
        return .deleted(types)
    }

    mutating func label(_ id: ParameterID, version: Int64?, _ labels: [String], in txn: inout WriteTransaction) throws
        -> ParameterAnswer
    {
        var record = try requireParameter(id, version: version, in: txn)
        let version = version ?? record.currentVersion.number
        let previousVersions = labels.map(record.version(labelled:))
        for label in labels where record.version(labelled: label) != version {
            record.labels.removeAll { $0.name == label }
            record.labels.append(ParameterLabel(name: label, version: version))
        }
        guard record.labels(of: version).count <= ParameterRecord.labelsPerVersionMax else {
            throw StoreFailure.parameter(.tooManyLabels)
        }
        if previousVersions.contains(where: { $0 != version }) { try saveAndNotify(record, in: &txn) }
        return .labelled(version: version, record.currentVersion.settings.type, from: previousVersions)
    }

    mutating func unlabel(_ id: ParameterID, version: Int64, _ labels: [String], in txn: inout WriteTransaction) throws
        -> ParameterAnswer
    {
        var record = try requireParameter(id, version: version, in: txn)
        let hadLabel = labels.map { record.version(labelled: $0) == version }
        record.labels.removeAll { $0.version == version && labels.contains($0.name) }
        if hadLabel.contains(true) { try saveAndNotify(record, in: &txn) }
        return .unlabelled(hadLabel)
    }

    mutating func retag(_ id: ParameterID, adding tags: [Tag], removing keys: [TagKey], in txn: inout WriteTransaction)
        throws
    {
        var record = try requireParameter(id, version: nil, in: txn)
        recordFormerState(of: record, in: txn)
        let oldTags = record.tags
        record.tags = oldTags.filter { !keys.contains($0.key) }.setting(tags)
        guard record.tags.count <= ParameterRecord.tagsMax else { throw StoreFailure.parameter(.tooManyTags) }
        if record.tags != oldTags { try saveAndNotify(record, in: &txn) }
    }

    mutating func enforcePolicies(of id: ParameterID, in txn: inout WriteTransaction) throws {
        var record = try requireParameter(id, version: nil, in: txn)
        let version = record.currentVersion
        var expiration: ParameterPolicy?
        for (offset, policy) in version.policies.enumerated() where !policy.isFinished {
            guard let time = version.dueTime(of: policy.rule), time <= mutation.at else { continue }
            record.currentVersion.policies[offset].isFinished = true
            if case .expiration = policy.rule {
                expiration = policy
            } else {
                recordPolicyEvent(.notifyParameterPolicy, policy, of: record)
            }
        }
        if let expiration {
            recordPolicyEvent(.expireParameter, expiration, of: record)
            try remove(record, in: &txn)
        } else if record.currentVersion != version {
            // Only `isFinished` changed, so watchers are not notified.
            try write(record, hadPolicies: true, in: &txn)
        }
    }

    private mutating func recordPolicyEvent(
        _ action: ParameterStoreAuditAction, _ policy: ParameterPolicy, of record: ParameterRecord
    ) {
        let id = record.id
        let scope = store.scope
        let details: KeyValuePairs<String, String?> = [
            "type": record.currentVersion.settings.type.name, "policyType": policy.rule.typeName, "policy": policy.text,
        ]
        recordSystemEvent(action, of: "ssm", details) {
            $0.add(.account, id.account.description)
            $0.add(.resource, id.arn(in: scope))
        }
    }

    // MARK: Rows

    /// Refuses a change to a replica, and whatever an observer refuses. `record` is nil before a creation.
    func checkChange(of id: ParameterID, _ record: ParameterRecord?, in txn: borrowing WriteTransaction) throws {
        if let record, let region = try store.parameters.primaryRegion(of: record, in: txn) {
            throw StoreFailure.parameter(.isReplica(primaryRegion: region))
        }
        for observer in store.parameters.observers {
            try observer.checkChange(of: id, number: record?.parameterNumber, in: self, txn)
        }
    }

    /// Returns a parameter that may be changed.
    private func requireParameter(_ id: ParameterID, version: Int64?, in txn: borrowing WriteTransaction) throws
        -> ParameterRecord
    {
        guard let record = try store.parameters.parameter(id, in: txn) else { throw StoreFailure.parameter(.notFound) }
        try checkChange(of: id, record, in: txn)
        if let version, !record.retainedVersions.contains(version) {
            throw StoreFailure.parameter(.versionNotFound(version))
        }
        return record
    }

    mutating func create(_ record: ParameterRecord, in txn: inout WriteTransaction) throws {
        try saveAndNotify(record, hadPolicies: false, in: &txn)
        for observer in store.parameters.observers {
            try observer.didCreate(record.id, number: record.parameterNumber, in: &self, &txn)
        }
    }

    /// Stores a change and notifies watchers.
    private mutating func saveAndNotify(
        _ changedRecord: ParameterRecord, hadPolicies: Bool? = nil, in txn: inout WriteTransaction
    )
        throws
    {
        var record = changedRecord
        markChanged(&record)
        try write(record, hadPolicies: hadPolicies ?? !record.currentVersion.policies.isEmpty, in: &txn)
    }

    /// Call it before a change of the parameter's tags.
    func recordFormerState(of record: ParameterRecord, in txn: borrowing WriteTransaction) {
        store.changeFeed.recordFormerState(at: index) { try store.parameters.changedParameter(record, in: txn) }
    }

    /// Notifies watchers. The caller writes the record.
    func markChanged(_ record: inout ParameterRecord) {
        record.changeIndex = index
        record.changedAt = mutation.at
        store.changeFeed.recordChange(record.id.resource, at: index)
    }

    private mutating func write(_ record: ParameterRecord, hadPolicies: Bool, in txn: inout WriteTransaction) throws {
        try writeRow(record, in: &txn)
        // Write the index row even if it exists: that makes the index of due times re-read the record.
        let hasPolicies = !record.currentVersion.policies.isEmpty
        if hasPolicies || hadPolicies { try setPolicyIndexRow(hasPolicies, of: record.id, in: &txn) }
        for observer in store.parameters.observers {
            try observer.didChange(number: record.parameterNumber, in: &self, &txn)
        }
    }

    mutating func writeRow(_ record: ParameterRecord, in txn: inout WriteTransaction) throws {
        try seal(tables.parameters, key: record.id.key.span.bytes, in: &txn) { record.write(to: &$0) }
    }

    mutating func writeOlderVersion(
        _ version: ParameterVersion, of record: ParameterRecord, in txn: inout WriteTransaction
    ) throws {
        let key = OlderVersion.key(of: record.parameterNumber, version.number)
        try seal(tables.parameterVersions, key: key.span.bytes, in: &txn) {
            OlderVersion(id: record.id, version: version).write(to: &$0)
        }
    }

    mutating func setPolicyIndexRow(_ isPresent: Bool, of id: ParameterID, in txn: inout WriteTransaction) throws {
        let key = id.key
        guard isPresent else { return try delete(tables.parameterPolicies, key: key.span.bytes, in: &txn) }
        try put(
            tables.parameterPolicies, key: key.span.bytes, value: ShortBytes { $0.write(UInt8(1)) }.span.bytes, in: &txn
        )
    }

    private mutating func remove(_ record: ParameterRecord, in txn: inout WriteTransaction) throws {
        for version in record.retainedVersions.dropLast() {
            try delete(
                tables.parameterVersions, key: OlderVersion.key(of: record.parameterNumber, version).span.bytes,
                in: &txn)
        }
        try removeKeepingVersions(record, leavesTombstone: true, in: &txn)
    }

    mutating func removeKeepingVersions(
        _ record: ParameterRecord, leavesTombstone: Bool, in txn: inout WriteTransaction
    ) throws {
        try delete(tables.parameters, key: record.id.key.span.bytes, in: &txn)
        try setPolicyIndexRow(false, of: record.id, in: &txn)
        try updateCounts(in: record.id.account, from: record.currentVersion.settings.tier, to: nil, in: &txn)
        if leavesTombstone {
            let removed = ChangedParameter(
                index: index, changedAt: mutation.at, id: record.id,
                attributes: try store.parameters.accessAttributes(of: record, in: txn), state: nil)
            try recordRemoval(removed: removed, resourceNumber: record.parameterNumber, in: &txn)
        }
        for observer in store.parameters.observers {
            try observer.didRemove(number: record.parameterNumber, in: &self, &txn)
        }
    }

    /// Moves one parameter between the tier counts. A nil `old` means creation, and a nil `new` means deletion.
    mutating func updateCounts(
        in account: AccountID, from old: ParameterTier?, to new: ParameterTier?, in txn: inout WriteTransaction
    ) throws {
        guard old != new else { return }
        var counts = try store.parameters.counts(of: account, in: txn)
        if let new {
            guard counts[new] < new.parametersMax else { throw StoreFailure.parameter(.tierIsFull(new)) }
            counts[new] += 1
        }
        if let old {
            guard counts[old] > 0 else { throw StoreError.corrupted(table: tables.parameterCounts.name) }
            counts[old] -= 1
        }
        try put(counts, at: ParameterCounts.key(account), in: &txn)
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
