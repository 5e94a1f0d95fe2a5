internal import Backups
internal import Notifications
internal import Providers
internal import SignIn

/// The changes of sign-in, providers, schedule and receivers. Sign-in and the schedule are never removed.
struct NodePlan {
    /// The changes of providers and sign-in, which precede new grants.
    private(set) var identitySteps: [Plan.Step] = []
    private(set) var otherSteps: [Plan.Step] = []
    private(set) var remarks = Remarks()
    private(set) var effectOnGrants = GrantQuery.NodeChanges()
    /// What to record once the steps are made.
    private(set) var updates: [AppliedSettings.Update] = []

    /// The file without what it would give back.
    private var file: ApplyFile
    private let state: NodeState
    private let secrets: FileSecrets
    private let reconciler: Reconciler
    private let allowsNewIssuer: Bool

    init(_ file: ApplyFile, _ state: NodeState, _ secrets: FileSecrets, prunes: Bool, allowsNewIssuer: Bool) {
        self.file = file
        self.state = state
        self.secrets = secrets
        self.allowsNewIssuer = allowsNewIssuer
        reconciler = Reconciler(fileName: file.name, prunes: prunes)
        if let applied = state.applied { holdBackConflicts(with: applied) }
        effectOnGrants.signIn = self.file.signIn?.settings
        effectOnGrants.providerNames = self.file.providers?.map(\.name) ?? []

        let removals = self.file.providers.map { planProviders($0) } ?? []
        if let signIn = self.file.signIn { planSignIn(signIn) }
        identitySteps += removals
        if let schedule = file.schedule { planSchedule(schedule) }
        if let receivers = file.receivers { planReceivers(receivers) }
        if let blocker = state.blocker, !(identitySteps + otherSteps).isEmpty { remarks.blockers.append(blocker) }
    }

    /// Leaves out the providers and the sign-in that would give back what somebody has taken by hand.
    private mutating func holdBackConflicts(with applied: AppliedSettings) {
        if let signIn = file.signIn {
            if let reason = conflict(of: signIn.settings, with: applied) {
                remarks.addUnapplied(signIn, reason: reason)
                file.signIn = nil
            } else if signIn.settings != applied.signIn {
                updates.append(.signIn(signIn.settings))
            }
        }
        guard let providers = file.providers else { return }
        let names = providers.map(\.name).sorted()
        if names != applied.providers[file.name] ?? [] { updates.append(.providers(names: names, file: file.name)) }
        for provider in providers where state.provider(named: provider.name) == nil {
            guard applied.hasProvider(named: provider.name) else { continue }
            remarks.addUnapplied(
                provider,
                reason: "was removed by hand; remove it from the file, or allow it again with "
                    + "'conclave operator provider allow'")
            file.providers?.removeAll { $0.name == provider.name }
        }
    }

    /// Another issuer, client, host or CA is no conflict, since it needs `--allow-new-issuer`.
    ///
    /// - Returns: Why the settings are not applied, as the rest of a sentence; nil if they give nothing back.
    private func conflict(of declared: SignInSettings, with applied: AppliedSettings) -> String? {
        let remedy = "or run 'conclave sign-in enable' with the file's settings"
        if state.signIn == nil, applied.signIn != nil {
            return "was disabled by hand; remove it from the file, \(remedy)"
        }
        if hasLostProvider(declared, applied) { return "has lost its provider; remove it from the file, \(remedy)" }
        guard let present = state.signIn?.settings else { return nil }
        let restored = applied.restoredSettings(by: declared, over: present)
        guard !restored.wideningWarnings(since: present).isEmpty else { return nil }
        func terms(_ settings: SignInSettings) -> [Field] {
            DeclaredSignIn(settings: settings, connection: .init(), isPublicClient: false).terms
        }
        let differences = Field.differences(from: terms(restored), to: terms(present))
        return "was changed by hand (\(differences.joined(separator: ", "))), and the file may admit more people; "
            + "change the file likewise, \(remedy)"
    }

    /// Enabling sign-in would allow its issuer again.
    private func hasLostProvider(_ declared: SignInSettings, _ applied: AppliedSettings) -> Bool {
        let issuer = declared.issuerName
        guard state.provider(named: issuer) == nil else { return false }
        return applied.hasProvider(named: issuer)
            || applied.signIn?.issuerName == issuer && state.signIn?.settings.issuerName == issuer
    }

    /// - Returns: The removals, which wait until sign-in has left its former issuer.
    private mutating func planProviders(_ declared: [ProviderSettings]) -> [Plan.Step] {
        remarks.notes += state.notes
        let signInIssuer = (file.signIn ?? state.signIn)?.settings.issuerName
        var removals: [Plan.Step] = []
        for change in reconciler.changes(from: state.declarableProviders, to: declared, &remarks) {
            guard let provider = change.item else { continue }
            let stored = state.provider(named: provider.name)
            if stored?.hasTokenFile == true {
                refuse("\(provider.label) has a token file, so no file can manage it; leave it out")
            } else if provider.name == signInIssuer, change.new == nil || provider.keysUrl != nil {
                refuse("sign-in uses \(provider.label); keep it in the file, without 'keys-url'")
            } else if change.new == nil {
                removals.append(.provider(change))
            } else {
                let old = stored?.settings
                let isRedirected =
                    old?.keysUrl != provider.keysUrl || old != nil && old?.connection != provider.connection
                if isRedirected {
                    requireConsent("\(provider.label) gets its keys from another place, or trusts another CA")
                }
                if isRedirected || old == nil { effectOnGrants.changesIdentities = true }
                identitySteps.append(.provider(change))
            }
        }
        return removals
    }

    private mutating func planSignIn(_ declared: DeclaredSignIn) {
        var new = declared
        var old = state.signIn
        if !new.isPublicClient { new.secretDigest = secrets.clientSecret.map(FileSecrets.digest) ?? old?.secretDigest }
        let issuer = new.settings.issuerName
        let stored = state.provider(named: issuer)
        // Enabling sign-in would add to an operator's rule for its issuer, which may send a token file.
        let operatorRule =
            file.providers?.first { $0.name == issuer } ?? (stored?.isOnlyForSignIn == false ? stored?.settings : nil)
        if let operatorRule {
            if new.connection != .init(), new.connection != operatorRule.connection {
                refuse("\(operatorRule.label) is allowed by itself; move 'allow-host' and 'ca' from 'sign-in' there")
            }
            new.connection = .init()
            old?.connection = .init()
        }
        let isIssuerAllowed = stored != nil || operatorRule != nil
        guard new != old || !isIssuerAllowed else { return }

        // The stored secret is never reused, so the file alone cannot send it anywhere.
        if !new.isPublicClient, secrets.clientSecret == nil { requireSecret(FileSecrets.clientSecretName, of: new) }
        if let old {
            if !old.settings.isSameClient(as: new.settings) {
                requireConsent("sign-in gets another issuer or client, which ends all sessions")
            } else if old.connection != new.connection || old.settings.publicUrl != new.settings.publicUrl {
                requireConsent("sign-in gets other hosts, another CA or another public URL")
            }
        }
        if old?.settings != new.settings || old?.connection != new.connection || !isIssuerAllowed {
            effectOnGrants.changesIdentities = true
        }
        if let old, old.settings.issuerName != issuer {
            remarks.warnings.append("grants for \(old.settings.issuerName), in any account, admit nobody afterwards")
        }
        remarks.warnings +=
            new.settings.warnings + (old.map { new.settings.wideningWarnings(since: $0.settings) } ?? [])
        identitySteps.append(
            .signIn(Change(old: new == old ? nil : old.map { Managed(item: $0) }, new: Managed(item: new))))
    }

    private mutating func planSchedule(_ new: ScheduleSettings) {
        guard new != state.schedule else { return }
        func span(_ schedule: ScheduleSettings) -> UInt64 {
            UInt64(schedule.intervalSeconds) * UInt64(schedule.keptCount)
        }
        if let old = state.schedule, new.keptCount < old.keptCount || span(new) < span(old) {
            let text = "the new schedule deletes snapshots that the present one keeps"
            if reconciler.prunes {
                remarks.warnings.append(text)
            } else {
                remarks.blockers.append("\(text); add --prune")
            }
        }
        otherSteps.append(.schedule(Change(old: state.schedule.map { Managed(item: $0) }, new: Managed(item: new))))
    }

    private mutating func planReceivers(_ declared: [ReceiverSettings]) {
        let receivers = declared.map { receiver in
            var receiver = receiver
            receiver.urlDigest =
                secrets.urlsByReceiver[receiver.name].map(FileSecrets.digest)
                ?? state.receivers.first { $0.item.name == receiver.name }?.item.urlDigest
            return receiver
        }
        let changes = reconciler.changes(from: state.receivers, to: receivers, &remarks)
        let removals = changes.filter { $0.new == nil }
        if state.receivers.count - removals.count + changes.count(where: { $0.old == nil }) > ReceiverSettings.countMax
        {
            refuse("a cluster has at most \(ReceiverSettings.countMax) receivers; remove some")
        }
        for change in changes where !change.changesOnlyOwners {
            guard let new = change.new?.item else { continue }
            if secrets.urlsByReceiver[new.name] == nil { requireSecret(new.urlFileName, of: new) }
            if change.old != nil, new.kind == .webhook {
                remarks.warnings.append("\(new.label) gets a new signing key")
            }
        }
        otherSteps += (removals + changes.filter { $0.new != nil }).map(Plan.Step.receiver)
    }

    private mutating func refuse(_ message: String) { remarks.problems.append(.init(message: message)) }

    private mutating func requireConsent(_ reason: String) {
        if !allowsNewIssuer { remarks.blockers.append("\(reason); if you intend that, add --allow-new-issuer") }
    }

    private mutating func requireSecret(_ fileName: String, of item: some DeclaredItem) {
        remarks.blockers.append("\(item.label) needs the file '\(fileName)' in the directory of --secrets-dir")
    }
}
