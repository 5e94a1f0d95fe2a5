internal import AgentConfig
internal import CommandLine
internal import SecretReader

/// One line of `conclave secret watch`.
struct WatchEvent: Encodable, Sendable {
    enum Kind: String, Encodable {
        case changed, deleted
        /// The saved cursor is unusable, so any secret may have changed.
        case readAgain = "read-again"
    }

    let event: Kind
    var name: String?
    var arn: String?
    var time: String?
    var versionId: String?
    var labels: [String: String]?

    static let readAgain = WatchEvent(event: .readAgain)

    var text: String {
        [time, event.rawValue, name, versionId].compactMap { $0?.asOneLine }.joined(separator: "  ") + "\n"
    }

    /// The environment variables for the command. All are always set, so that none is inherited.
    var environmentVariables: [String: String] {
        [
            "SECRET_EVENT": event.rawValue, "SECRET_NAME": name ?? "", "SECRET_ARN": arn ?? "",
            "SECRET_VERSION_ID": versionId ?? "",
        ]
    }
}

extension WatchEvent {
    init(_ change: SecretChange) {
        // Prefix a parameter's name, since a secret may have the same name. `conclave secret get` accepts this form.
        let name = change.kind == .parameter ? ValueReference.parameterPrefix + change.name : change.name
        self.init(
            event: change.isDeleted ? .deleted : .changed, name: name, arn: change.arn, time: change.time,
            versionId: change.versionID,
            labels: change.isDeleted ? nil : change.labels)
    }
}
