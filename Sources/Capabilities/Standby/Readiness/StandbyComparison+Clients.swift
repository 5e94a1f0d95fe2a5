internal import CommandLine
internal import Encodings
internal import Operator
internal import State

/// Finds what would fail for clients that keep their settings after a takeover (regions.md section 7).
extension StandbyComparison {
    var clientWarnings: [StandbyReport.Item] {
        [
            nameWarnings, uncheckedNodeWarnings, trustWarnings, signInWarnings, receiverWarnings,
            policyWarnings, keyPolicyWarnings, keyWarnings, signingKeyWarnings,
        ].flatMap { $0 }
    }

    private var nameWarnings: [StandbyReport.Item] {
        guard let needed = primary.facts?.certificate, let present = standby.facts?.certificate else { return [] }
        if needed.publicNames.isEmpty, !needed.names.contains(where: present.covers) {
            var item = warning(
                .noPublicName, fixIn: primary,
                "The certificate of \(primary.region) names only its nodes, so clients need a new address after a takeover.",
                "Give every node of both regions the same tls-names, restart it, and let clients call that name.")
            item.region = localRegion
            return [item]
        }
        let finding = present.missingNamesFinding(of: needed, in: primary.region, subject: "region \(standby.region)")
        if let finding { return [warning(.nameMissing, fixIn: standby, finding.text, finding.advice)] }
        // The facts describe one node's certificate. Each node reports its own as a finding.
        return (standby.facts?.findings ?? []).filter { $0.code == StandbyWarning.nameMissing.rawValue }.map {
            warning(.nameMissing, fixIn: standby, $0.text, $0.advice)
        }
    }

    private var uncheckedNodeWarnings: [StandbyReport.Item] {
        // Facts that were stored before release 0.12.0 say nothing of certificates and keys.
        let outdated = [primary, standby].filter { $0.facts != nil && $0.facts?.supportsFailoverByName != true }.map {
            warning(
                .unchecked, fixIn: $0,
                "The certificate and KMS keys of \($0.region) were not checked, because it has not reported them.",
                "Upgrade that region, and repeat the check.")
        }
        return outdated
            + (standby.facts?.unavailableNodes ?? []).map {
                warning(
                    .unchecked, fixIn: standby,
                    "The certificate of \($0) in \(standby.region) was not checked, because the node is down or sealed.",
                    "Start or unseal the node, and repeat the check.")
            }
    }

    private var trustWarnings: [StandbyReport.Item] {
        guard let needed = primary.facts?.certificate, let present = standby.facts?.certificate else { return [] }
        if needed.isFromClusterAuthority != present.isFromClusterAuthority {
            let (own, other) = needed.isFromClusterAuthority ? (standby, primary) : (primary, standby)
            return [
                warning(
                    .untrusted, fixIn: other,
                    "Only \(own.region) has a certificate of your own, so clients may not trust \(standby.region).",
                    "Give every node a tls-certificate-file from the same issuer, unless clients trust both CAs.")
            ]
        }
        guard present.isFromClusterAuthority, !present.isAuthorityValid else { return [] }
        return [
            warning(
                .untrusted, fixIn: standby,
                "The CA of \(standby.region) is not valid now, so clients with the CA file of \(primary.region) refuse it.",
                "conclave operator rotate-authority --data-dir DIRECTORY")
        ]
    }

    private var signInWarnings: [StandbyReport.Item] {
        guard let needed = primary.facts?.features.signInUrl, let present = standby.facts?.features.signInUrl,
            needed != present
        else { return [] }
        return [
            warning(
                .signInURLDiffers, fixIn: standby,
                "People sign in to \(primary.region) at \(needed), but \(standby.region) would send them on to \(present).",
                "Run 'conclave sign-in enable --public-url URL', so that both regions have the name that moves.")
        ]
    }

    private var receiverWarnings: [StandbyReport.Item] {
        guard let needed = primary.facts?.features.receivers, let present = standby.facts?.features.receivers
        else { return [] }
        return needed.filter { receiver in !present.contains { $0.name == receiver.name } }.map {
            warning(
                .noReceiver, fixIn: standby,
                "The receiver \($0.name) gets notifications from \(primary.region), but none from \(standby.region).",
                "conclave notify add \($0.name.asShellWord) --kind \($0.kind.asShellWord) --url-file FILE --data-dir DIRECTORY"
            )
        }
    }

    private static let policyAdvice = "Write * for the region in ARNs and conditions, or name both regions."

    /// The warnings of ``StandbyWarning/policyRefuses``, for `conclave status`. They are advice there, since another
    /// statement may make up for the difference.
    var refusalFindings: [Finding] {
        func finding(for policy: RegionalPolicy) -> Finding {
            Finding(
                StandbyWarning.policyRefuses, subject: "\(policy.subject) in \(standby.region)",
                owner: policy.secretARN.map { .secret(policy.account, arn: $0) } ?? .account(policy.account),
                text: "The policy allows less in \(standby.region) than in \(primary.region). "
                    + "Clients that rely on it are refused while \(standby.region) answers for \(primary.region).",
                advice: Self.policyAdvice)
        }
        let byAccount = Dictionary(grouping: refusingPolicies, by: \.account).values.flatMap { policies in
            let listed = policies.prefix(Finding.listedMax).map(finding)
            return listed + (policies.count > listed.count ? [listed[0].overflow(policies.count - listed.count)] : [])
        }
        return byAccount.sorted { $0.subject < $1.subject }
            + keyPolicyWarnings.map { $0.seen(from: localRegion) }.map {
                Finding(StandbyWarning.policyRefuses, subject: $0.subject, text: $0.text, advice: $0.advice)
            }
    }

    private var policyWarnings: [StandbyReport.Item] {
        let difference = "less in \(standby.region) than in \(primary.region)"
        return warnings(.policyRefuses, for: refusingPolicies, "allows \(difference)")
            + warnings(
                .policyDeniesLess, for: policiesDenyingLess,
                "denies \(difference): after a takeover, its Deny does not stop a client that is set to \(standby.region)"
            )
    }

    /// - Parameter effect: The rest of a sentence that starts with a policy's name.
    private func warnings(_ code: StandbyWarning, for policies: [RegionalPolicy], _ effect: String) -> [StandbyReport
        .Item]
    {
        func item(_ text: String, resource: String? = nil) -> StandbyReport.Item {
            var item = warning(code, fixIn: standby, text, Self.policyAdvice)
            item.region = localRegion
            item.resource = resource
            return item
        }
        let omittedCount = policies.count - RegionFacts.listedMax
        return policies.prefix(RegionFacts.listedMax).map {
            item("\($0.name) \(effect).", resource: $0.secretARN)
        } + (omittedCount > 0 ? [item("More policies: \(omittedCount). Each \(effect).")] : [])
    }

    private var keyPolicyWarnings: [StandbyReport.Item] {
        guard let keys = standby.facts?.keys?.denyingPrimary, keys.count > 0 else { return [] }
        return [
            warning(
                .policyRefuses, fixIn: standby,
                "The policies of these KMS keys deny calls that are signed for \(primary.region): \(keys.text).",
                "Name both regions in the conditions of the Deny, and do the same for the matching keys of \(primary.region)."
            )
        ]
    }

    private var keyWarnings: [StandbyReport.Item] {
        guard let keys = primary.facts?.keys?.underRule, keys.count > 0 else { return [] }
        var item = warning(
            .kmsData, fixIn: primary,
            "What clients such as sops have encrypted with these KMS keys cannot be decrypted in \(standby.region): "
                + "\(keys.text).",
            "Encrypt such data with a key of each region. If \(primary.region) is lost, restore its backup as a copy, "
                + "do not resume it, and decrypt there.")
        item.region = localRegion
        return [item]
    }

    private var signingKeyWarnings: [StandbyReport.Item] {
        guard let keys = primary.facts?.keys?.signingUnderRule, keys.count > 0 else { return [] }
        var item = warning(
            .kmsSigning, fixIn: primary,
            "Clients cannot sign, or compute or verify MACs, with these KMS keys in \(standby.region): \(keys.text).",
            "Create keys for that purpose in \(standby.region), and have verifiers trust those too.")
        item.region = localRegion
        return [item]
    }

    private func warning(_ code: StandbyWarning, fixIn side: Side, _ text: String, _ advice: String)
        -> StandbyReport.Item
    {
        StandbyReport.Item(
            region: side.region, code: code.rawValue, severity: .warning, subject: "region \(side.region)", text: text,
            advice: advice)
    }
}
