internal import AccessGrants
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
    /// What to record before a receiver is replaced. That takes two writes, and an interruption between them must not
    /// look like a removal by hand.
    private(set) var updateBeforeReplacement: AppliedSettings.Update?
    /// Set if the file has dropped a sign-in that somebody has changed by hand.
    private(set) var forgetStep: Plan.Step?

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
        if let applied = state.applied {
            holdBackSignIn(applied)
            holdBackProviders(applied)
        }
        effectOnGrants.signIn = self.file.signIn?.settings
        effectOnGrants.providerNames = self.file.providers?.map(\.name) ?? []

        let removals = self.file.providers.map { planProviders($0) } ?? []
        if let signIn = self.file.signIn { planSignIn(signIn) }
        identitySteps += removals
        if let schedule = file.schedule { planSchedule(schedule) }
        if let receivers = file.receivers { planReceivers(receivers) }
    }

    /// Leaves out sign-in if it would give back what somebody has taken by hand. As with a ``RevocationChange``, that
    /// lasts until each file that would give it back has agreed, or has dropped the section.
    private mutating func holdBackSignIn(_ applied: AppliedSettings) {
        let (own, present) = (applied.signIn[file.name], state.signIn?.settings)
        guard let signIn = file.signIn else {
            guard let own else { return }
            if own == present {
                updates.append(.signIn(nil, file: file.name))
            } else {
                forgetStep = .forgetSignIn(file: file.name)
            }
            return
        }
        let records = applied.signIn.sorted { $0.key < $1.key }
        for recorded in [own] + records.map(\.value) {
            guard let reason = conflict(of: signIn.settings, with: recorded, applied) else { continue }
            remarks.addUnapplied(signIn, reason: reason)
            file.signIn = nil
            if own != recorded { updates.append(.signIn(recorded, file: file.name)) }
            return
        }
        // The records of other files follow this file's change, which would otherwise look like one by hand.
        let files = [file.name] + records.filter { $0.key != file.name && $0.value == present }.map(\.key)
        updates += files.filter { applied.signIn[$0] != signIn.settings }.map { .signIn(signIn.settings, file: $0) }
    }

    /// Leaves out the providers that somebody has removed by hand.
    private mutating func holdBackProviders(_ applied: AppliedSettings) {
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

    /// Reports the receivers that somebody has removed by hand, or has replaced with another of the same name.
    ///
    /// - Returns: The names of the receivers to leave alone.
    private mutating func holdBackReceivers(_ declared: [ReceiverSettings]) -> Set<String> {
        var names: Set<String> = []
        for receiver in declared where state.applied?.hasReceiver(named: receiver.name) == true {
            let reason: String
            if let present = state.receivers.first(where: { $0.item.name == receiver.name }) {
                guard present.managedBy.isEmpty else { continue }
                guard present.item != receiver else {
                    // Adopting it without comparing the URL would let a later run restore the former one.
                    if secrets.urlsByReceiver[receiver.name] == nil { names.insert(receiver.name) }
                    continue
                }
                reason =
                    "was replaced by hand; give the file its 'kind' and 'ca', and '\(receiver.urlFileName)' its URL"
            } else {
                reason = "was removed by hand; remove it from the file, or add it again with 'conclave notify add'"
            }
            remarks.addUnapplied(receiver, reason: reason)
            names.insert(receiver.name)
        }
        return names
    }

    private mutating func recordReceivers(_ declared: [ReceiverSettings], _ changes: [Change<ReceiverSettings>]) {
        guard let applied = state.applied else { return }
        let names = declared.map(\.name).sorted()
        let replaced = changes.filter(\.replacesItem).map(\.item?.name)
        if !replaced.isEmpty {
            updateBeforeReplacement = .receivers(names: names.filter { !replaced.contains($0) }, file: file.name)
        }
        if !replaced.isEmpty || names != applied.receivers[file.name] ?? [] {
            updates.append(.receivers(names: names, file: file.name))
        }
    }

    /// Another issuer, client, host or CA is no conflict, since it needs `--allow-new-issuer`.
    ///
    /// - Returns: Why the settings are not applied, as the rest of a sentence; nil if they give nothing back.
    private func conflict(of declared: SignInSettings, with recorded: SignInSettings?, _ applied: AppliedSettings)
        -> String?
    {
        let remedy = "or run 'conclave sign-in enable' with the file's settings"
        if state.signIn == nil, recorded != nil {
            return "was disabled by hand; remove it from the file, \(remedy)"
        }
        if hasLostProvider(declared, applied) { return "has lost its provider; remove it from the file, \(remedy)" }
        guard let recorded, let present = state.signIn?.settings else { return nil }
        let restored = AppliedSettings.settings(recorded, restoredBy: declared, over: present)
        guard restored.admitsMore(than: present) else { return nil }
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
            || applied.signIn.values.contains { $0.issuerName == issuer } && state.signIn?.settings.issuerName == issuer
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
            if old.settings.issuerName != issuer {
                requireConsent(
                    "sign-in gets another issuer, which ends all sessions, and the grants for "
                        + "\(old.settings.issuerName), in any account, then admit nobody")
            } else if !old.settings.isSameClient(as: new.settings) {
                requireConsent("sign-in gets another issuer or client, which ends all sessions")
            } else if old.connection != new.connection || old.settings.publicUrl != new.settings.publicUrl {
                requireConsent("sign-in gets other hosts, another CA or another public URL")
            }
        }
        if old?.settings != new.settings || old?.connection != new.connection || !isIssuerAllowed {
            effectOnGrants.changesIdentities = true
        }
        remarks.warnings += new.settings.warnings
        identitySteps.append(
            .signIn(Change(old: new == old ? nil : old.map { Managed(item: $0) }, new: Managed(item: new))))
    }

    private mutating func planSchedule(_ new: ScheduleSettings) {
        guard new != state.schedule else { return }
        func span(_ schedule: ScheduleSettings) -> UInt64 {
            UInt64(schedule.intervalSeconds) * UInt64(schedule.keptCount)
        }
        if !reconciler.prunes, let old = state.schedule, new.keptCount < old.keptCount || span(new) < span(old) {
            remarks.blockers.append("the new schedule deletes snapshots that the present one keeps; add --prune")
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
        let heldBack = holdBackReceivers(receivers)
        let changes = reconciler.changes(
            from: state.receivers.filter { !heldBack.contains($0.item.name) },
            to: receivers.filter { !heldBack.contains($0.name) }, &remarks)
        recordReceivers(receivers, changes)
        let removals = changes.filter { $0.new == nil }
        if state.receivers.count - removals.count + changes.count(where: { $0.old == nil }) > ReceiverSettings.countMax
        {
            refuse("a cluster has at most \(ReceiverSettings.countMax) receivers; remove some")
        }
        for change in changes where !change.changesOnlyOwners {
            guard let new = change.new?.item else { continue }
            if secrets.urlsByReceiver[new.name] == nil { requireSecret(new.urlFileName, of: new) }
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
