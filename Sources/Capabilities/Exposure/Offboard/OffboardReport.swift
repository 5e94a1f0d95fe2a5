internal import CommandLine
internal import Operator
internal import Rotation
internal import SignIn

/// The output of `conclave access offboard`.
struct OffboardReport: Encodable {
    /// What was ended or, in a dry run, would be.
    var access: PersonAccess
    let isDryRun: Bool
    var coversAllAccounts = true
    var rotatesPossibleValues = false
    /// What the person still knows, after any rotations. Nil if the search has failed.
    var exposure: ListExposedValues.Answer?
    /// The ARNs of the rotated secrets.
    var rotated: [String] = []
    var rotatedNames: [String] = []
    var failures: [String] = []

    func text(isRotating: Bool, regions: RegionConfirmation = .init()) -> String {
        let rotatedList = rotatedNames.isEmpty ? "" : "Rotated:\n" + rotatedNames.map { "  \($0)\n" }.joined()
        let sections = [
            endedText + regions.text, rotatedList, valuesText(isRotating: isRotating), possibleValuesText, deletedText,
            sessionsText,
            keysText, possibleKeysText, givenGrantsText, approverText, remainingText, scopeText(regions),
        ]
        return sections.filter { !$0.isEmpty }.joined(separator: "\n")
    }

    private var endedText: String {
        func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
        let name = (access.addresses.first ?? access.names.sessionNames.first ?? access.names.subject ?? "").asOneLine
        let subject = access.names.subject.flatMap { $0 == name ? nil : " (subject \($0.asOneLine))" } ?? ""
        let lines =
            access.grants.map { "grant of \($0.text)" }
            + access.requests.map { "request \($0.id) for \($0.right) on \($0.pattern)" }
        return "\(isDryRun ? "Would end" : "Ended") \(count(access.sessions, "session")), "
            + "\(count(access.grants.count, "grant")) and \(count(access.requests.count, "request")) "
            + "of \(name)\(subject).\n"
            + lines.map(listItem).joined()
    }

    private func valuesText(isRotating: Bool) -> String {
        guard let exposure else { return "" }
        var reach =
            exposure.trailStart.map { "The audit trail reaches back to \($0).\n" } ?? "The audit trail is empty.\n"
        let isPaired = !access.otherRegions.isEmpty
        if isPaired {
            reach += """
                Not checked: what they read, wrote or granted in \(access.otherRegions.joined(separator: ", ")), which \
                may work here too. Only the region where they read a secret lists it; if it is a replica there, run \
                'conclave secret rotate NAME --end-previous' in its primary region.

                """
        }
        guard !exposure.values.isEmpty else {
            if exposure.isIncomplete {
                return "The records are incomplete. Those that exist show no working value that they read or wrote. "
                    + reach
            }
            let exception = exposure.deletedSecrets == nil ? "No" : "Apart from the deleted secrets below, no"
            return "\(exception) value that they read or wrote \(isPaired ? "in this region " : "")still works. "
                + reach
        }
        let rows = exposure.values.map { value in
            [
                value.account, value.name, value.state.rawValue, value.isAssumed == true ? "no record" : value.lastSeen,
                advice(on: value, isRotating: isRotating, flag: "--rotate"),
            ]
        }
        return "Values that they read or wrote, and that may still work:\n"
            + TextTable.text(["ACCOUNT", "NAME", "STATE", "LAST SEEN", "TO DO"], rows) + reach
            + "Copies under other names are not listed; 'conclave operator find-value' finds them.\n"
    }

    private var possibleValuesText: String {
        guard let values = exposure?.possibleValues else { return "" }
        let basis =
            (access.teams == nil ? "Their teams are unknown, so the grants of all teams count. " : "")
            + "Grants that ended in that time, former rights of sign-in roles, and resource policies are not checked."
            + (coversAllAccounts ? "\n" : " Only names that you may read or describe are listed.\n")
        guard !values.isEmpty else { return "Their grants add no value for the time without records. " + basis }
        let rows = values.map {
            [
                $0.account, $0.name, $0.state.rawValue,
                advice(on: $0, isRotating: rotatesPossibleValues, flag: "--rotate-possible"),
            ]
        }
        return "Values that they could have read in the time without records, and that may still work:\n"
            + TextTable.text(["ACCOUNT", "NAME", "STATE", "TO DO"], rows) + basis
    }

    private func advice(on value: ListExposedValues.Value, isRotating: Bool, flag: String) -> String {
        if value.state == .notCompared { return "check on a node: you may not read it" }
        if let reason = value.notRotatableReason {
            return value.isPersonalLogin == true ? "rotate once possible: \(reason)" : "change by hand: \(reason)"
        }
        if rotated.contains(value.arn) { return "change by hand: its rotation has not replaced it" }
        if value.rotatesByItself == true, !isRotating {
            return isDryRun ? "would be rotated" : "rotates by itself; \(flag) waits for that"
        }
        return isRotating && isDryRun ? "would be rotated" : "rotate, or add \(flag)"
    }

    private var deletedText: String {
        guard let names = exposure?.deletedSecrets else { return "" }
        return ExposureQueries.deletedSecretsText(names) + " Revoke them at their source.\n"
    }

    private var sessionsText: String {
        let shared = exposure?.sharedLogins.map { [LoginKind.remainingSessionsText($0) + " End theirs on the server."] }
        return ((shared ?? []) + RotationRemark.sentences(exposure?.rotationRemarks ?? [])).map { $0 + "\n" }.joined()
    }

    private var keysText: String {
        guard let keys = exposure?.accessKeys, !keys.isEmpty else { return "" }
        return
            "Access keys that they created. Replace these; 'conclave audit search --principal KEY' shows their use:\n"
            + table(of: keys)
    }

    private var possibleKeysText: String {
        let recordedIDs = Set((exposure?.accessKeys ?? []).map(\.accessKeyId))
        let keys = (access.possible ?? []).flatMap(\.accessKeys).filter { !recordedIDs.contains($0.accessKeyId) }
        guard !keys.isEmpty else { return "" }
        return "Access keys that they could have created in the time without records. Replace any of unknown origin:\n"
            + table(of: keys)
    }

    private func table(of keys: [ListExposedValues.Key]) -> String {
        TextTable.text(
            ["KEY", "USER", "STATUS", "CREATED"],
            keys.map { [$0.accessKeyId, $0.user, $0.isActive ? "active" : "inactive", $0.createdAt] })
    }

    private var givenGrantsText: String {
        guard let grants = exposure?.givenGrants, !grants.isEmpty else { return "" }
        return "Grants that they gave or changed. Review these, and revoke any that they could use themselves:\n"
            + grants.map { listItem($0.text) }.joined()
    }

    private var approverText: String {
        guard let grants = access.approverOf else { return "" }
        return "Grants that still name them as an approver. Repeat 'conclave access grant' with other approvers:\n"
            + grants.map { listItem($0.text) }.joined()
    }

    private var remainingText: String {
        var text = "Until the provider disables them, they can sign in again"
        if access.teams == nil {
            text += ", and the grants to their teams apply; 'conclave access list' shows those"
        }
        guard !access.remaining.isEmpty else { return text + ".\n" }
        return text + ". These grants remain:\n" + access.remaining.map { listItem($0.text) }.joined()
            + access.sharedAddresses.map {
                "Somebody else has also signed in as \($0.asOneLine), so its grants are kept.\n"
            }
            .joined()
    }

    private func scopeText(_ regions: RegionConfirmation) -> String {
        let rest = access.otherRegions.filter { !regions.confirmed.contains($0) }
        return
            (coversAllAccounts ? "" : "This covers only your account. For all accounts, run the command on a node.\n")
            + (regions.confirmed.isEmpty
                ? ""
                : "Each region has its own audit trail. To list what they know from there, repeat this command in: "
                    + "\(regions.confirmed.listed())\n")
            + (rest.isEmpty
                ? ""
                : "Each region has its own sessions, requests and audit trail. Repeat this command in: "
                    + "\(rest.listed())\n\(OtherRegionAdvice.ifDown)\n")
    }
}

extension PersonAccess.Grant {
    var text: String {
        let target = role.map { " as the role \($0)" } ?? pattern.map { " on \($0)" } ?? ""
        return "\(right)\(target) to the \(kind) \(name), in account \(account)"
            + (needsApproval == true ? ", only with approval" : "")
    }
}

private func listItem(_ text: String) -> String { LineWrapping.wrap(text.asOneLine, after: "  ") + "\n" }
