internal import State

/// Staging labels: the state machine of the reference, section 2.7. A label is on at most one version.
extension SecretRecord {
    /// Refuses more labels than fit. AWS's own take no place (reference, section 2.5); in release 0.1 they did.
    ///
    /// - Throws: ``StoreFailure/tooManyLabels``.
    func checkLabelCount(_ level: FeatureLevel) throws(StoreFailure) {
        let count = versions.reduce(0) { count, version in
            count + (level >= .v0_2 ? version.labels.count { !StagingLabel.builtIn.contains($0) } : version.labels.count)
        }
        guard count <= StateLimits.labelsPerSecretMax else { throw .tooManyLabels }
    }

    package func index(of id: VersionID) -> Int? { versions.firstIndex { $0.id == id } }

    /// Searches by index, since `firstIndex(where:)` copies each version.
    func holder(of label: StagingLabel) -> Int? { versions.indices.first { versions[$0].labels.contains(label) } }

    /// Takes a label off whichever version has it.
    package mutating func detach(_ label: StagingLabel) {
        guard let holder = holder(of: label) else { return }
        if versions[holder].labels.count == 1 { versions[holder].labels = [] } else { versions[holder].labels.removeAll { $0 == label } }
    }

    /// Puts a label on a version, off the one that had it.
    package mutating func attach(_ label: StagingLabel, to index: Int) {
        detach(label)
        guard versions[index].isLabelled else { return versions[index].labels = label.singletonArray }
        let place = versions[index].labels.firstIndex { label < $0 } ?? versions[index].labels.endIndex
        versions[index].labels.insert(label, at: place)
    }

    /// Moves AWSCURRENT to a version; the one that had it becomes AWSPREVIOUS. No other label moves (rules 7 and 9).
    mutating func makeCurrent(_ index: Int) {
        let former = holder(of: .current)
        guard former != index else { return }
        attach(.current, to: index)
        if let former { attach(.previous, to: former) }
    }

    /// Labels a version that was just written (rules 1 to 6 and 8).
    ///
    /// - Parameter requested: `VersionStages`; nil or empty stands for AWSCURRENT alone.
    mutating func label(newVersion index: Int, requested: [StagingLabel]?) {
        let requested = requested ?? []
        let becomesCurrent = requested.isEmpty || requested.contains(.current) || holder(of: .current) == nil
        // A new current value abandons a rotation that is under way (rule 8).
        if becomesCurrent { detach(.pending) }
        for label in requested where label != .current { attach(label, to: index) }
        // Last, so that the version that was current is AWSPREVIOUS whatever was requested.
        if becomesCurrent { makeCurrent(index) }
    }

    /// `UpdateSecretVersionStage`: rules 7 and 10, and the checks of the reference, section 3.9.
    ///
    /// - Returns: Whether anything changed.
    mutating func move(
        _ label: StagingLabel, to target: VersionID?, from source: VersionID?, _ level: FeatureLevel
    ) throws(StoreFailure) -> Bool {
        let holder = holder(of: label)
        guard let target else {
            guard let source else { throw .labelMoveWithoutVersion }
            guard label != .current else { throw .currentLabelNotRemovable }
            guard let holder, versions[holder].id == source else { throw mismatch(label, holder, level) }
            detach(label)
            return true
        }
        guard let destination = index(of: target) else { throw .versionNotFound(target) }
        // Already there, perhaps by the first try of a repeated request.
        if holder == destination { return false }
        if let holder {
            guard let source else { throw .removeFromVersionRequired(label, holder: versions[holder].id) }
            guard versions[holder].id == source else { throw mismatch(label, holder, level) }
        } else {
            guard source == nil else { throw mismatch(label, nil, level) }
        }
        if label == .current { makeCurrent(destination) } else { attach(label, to: destination) }
        try checkLabelCount(level)
        return true
    }

    /// In release 0.1 the refusal does not tell who has the label.
    private func mismatch(_ label: StagingLabel, _ holder: Int?, _ level: FeatureLevel) -> StoreFailure {
        guard let holder, level >= .v0_2 else { return .removeFromVersionMismatch(label) }
        return .labelOnOtherVersion(label, holder: versions[holder].id)
    }
}
